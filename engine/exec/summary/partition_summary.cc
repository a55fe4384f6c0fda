#include "engine/exec/summary/partition_summary.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/partition/partition_set.h"

namespace norn {

PartitionSummary::PartitionSummary(const ExecutorState& state)
    : used_(state.env.executor(), state.shard_count),
      keys_changed_(state.env.executor(), state.shard_count),
      occupied_(state.env.executor(), state.shard_count),
      figures_(state.shard_count),
      totals_(state.shard_count) {
  for (uint32_t partition = 0; partition < state.shard_count; ++partition) {
    state.partitions[partition]->lock().uses().Connect(PartitionWatcher::kSummary, used_,
                                                       partition);
  }
}

std::vector<uint32_t> PartitionSummary::Outdated(Scope scope) {
  PartitionSet partitions(static_cast<uint32_t>(figures_.size()));
  const auto add = [&partitions](uint32_t partition) { partitions.Add(partition); };
  add(kGuardPartition);
  keys_changed_.ForEach(add);
  if (scope == Scope::kAllFigures) used_.ForEach(add);
  return partitions.Ascending();
}

std::vector<uint32_t> PartitionSummary::Occupied() {
  PartitionSet partitions(static_cast<uint32_t>(figures_.size()));
  partitions.Add(kGuardPartition);
  occupied_.ForEach([&partitions](uint32_t partition) { partitions.Add(partition); });
  return partitions.Ascending();
}

void PartitionSummary::ForgetBlank(const ExecutorState& state,
                                   std::span<const uint32_t> partitions) {
  for (const uint32_t partition : partitions) {
    Keyspace& keyspace = *state.keyspaces[partition];
    if (!keyspace.IsBlank()) continue;
    occupied_.Clear(partition);
    keyspace.ListenToKeyCount(this);  // S3
  }
}

// Only the holder of the lock of kGuardPartition clears flags. So a partition that is not flagged
// here has been unchanged since before this call.
bool PartitionSummary::Refresh(const ExecutorState& state, Scope scope,
                               std::span<const uint32_t> held) {
  CHECK(!held.empty() && held[0] == kGuardPartition);
  CHECK(std::ranges::is_sorted(held));  // S2
  for (const uint32_t partition : held.subspan(1))
    state.partitions[partition]->lock().uses().NoteUnchanged();
  const std::vector<uint32_t> changed = Outdated(Scope::kKeyCounts);
  if (!std::ranges::includes(held, changed)) return false;  // S2
  if (scope == Scope::kKeyCounts) {
    for (const uint32_t partition : changed) ReadPartition(state, partition);
    return true;
  }
  for (const uint32_t partition : Outdated(scope)) {
    if (std::ranges::binary_search(held, partition)) ReadPartition(state, partition);
  }
  return true;
}

bool PartitionSummary::TryRefresh(const ExecutorState& state, Scope scope) {
  if (scope == Scope::kKeyCounts && !keys_changed_.Next(0)) return true;  // S1
  const std::vector<uint32_t> partitions = Outdated(scope);
  LockSet others(state.env.executor(), state.partitions);
  for (const uint32_t partition : std::span(partitions).subspan(1)) {
    if (!others.TryTake(partition)) return false;
  }
  return Refresh(state, scope, partitions);
}

// Replaces the cached statistics of one partition, and clears its flags. The caller's command may
// still change kGuardPartition afterwards, which is why every refresh reads that partition.
void PartitionSummary::ReadPartition(const ExecutorState& state, uint32_t partition) {
  PartitionFigures& figures = figures_[partition];
  totals_.Subtract(figures);
  CountKeys(partition, UINT64_MAX);
  figures.Read(state, partition);
  totals_.Add(partition, figures);
  CountKeys(partition, 1);
  keys_changed_.Clear(partition);
  state.keyspaces[partition]->ListenToKeyCount(this);  // S1
  state.partitions[partition]->lock().uses().Rearm(PartitionWatcher::kSummary);
}

// Adds the partition's cached key counts to keys_ if `sign` is 1, and subtracts them if `sign` is
// UINT64_MAX (-1).
void PartitionSummary::CountKeys(uint32_t partition, uint64_t sign) {
  const std::vector<DbStats>& dbs = figures_[partition].dbs;
  if (keys_.size() < dbs.size()) keys_.resize(dbs.size());
  for (size_t db = 0; db < dbs.size(); ++db) {
    if (dbs[db].keys == 0) continue;
    if (keys_[db] == nullptr) keys_[db] = std::make_unique<PrefixSums>(figures_.size());
    keys_[db]->Add(partition, sign * dbs[db].keys);
  }
}

const PrefixSums* PartitionSummary::KeysOf(DbIndex db) const {
  return db.value < keys_.size() ? keys_[db.value].get() : nullptr;
}

uint64_t PartitionSummary::KeyCount(DbIndex db) const {
  const PrefixSums* const keys = KeysOf(db);
  return keys == nullptr ? 0 : keys->total();
}

uint32_t PartitionSummary::RandomPartition(DbIndex db, Prng& prng) const {
  CHECK(KeyCount(db) > 0);
  uint64_t rank = prng.Below(KeyCount(db));
  return static_cast<uint32_t>(KeysOf(db)->Find(&rank));
}

std::optional<uint32_t> PartitionSummary::NextWithKeys(DbIndex db, uint32_t from) {
  const std::optional<uint32_t> changed = keys_changed_.Next(from);
  const PrefixSums* const keys = KeysOf(db);
  const std::optional<size_t> counted = keys == nullptr ? std::nullopt : keys->NextAboveZero(from);
  if (!counted) return changed;
  return std::min(static_cast<uint32_t>(*counted), changed.value_or(UINT32_MAX));
}

}  // namespace norn
