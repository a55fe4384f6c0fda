#include "engine/shard/summary/shard_summary.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/shard/state/shard_set.h"
#include "engine/shard/state/token_set.h"

namespace norn {

ShardSummary::ShardSummary(const ExecutorState& state)
    : used_(state.env.executor(), state.shard_count),
      keys_changed_(state.env.executor(), state.shard_count),
      figures_(state.shard_count),
      totals_(state.shard_count) {
  for (uint32_t shard = 0; shard < state.shard_count; ++shard) {
    state.shards[shard]->token().uses().Connect(ShardWatcher::kSummary, used_, shard);
  }
}

std::vector<uint32_t> ShardSummary::Outdated(Scope scope) {
  ShardSet shards(static_cast<uint32_t>(figures_.size()));
  const auto add = [&shards](uint32_t shard) { shards.Add(shard); };
  add(kGuardShard);
  keys_changed_.ForEach(add);
  if (scope == Scope::kAllFigures) used_.ForEach(add);
  return shards.Ascending();
}

// Only the holder of the lock of kGuardShard clears flags. So a partition that is not flagged here
// has been unchanged since before this call.
bool ShardSummary::Refresh(const ExecutorState& state, Scope scope,
                           std::span<const uint32_t> held) {
  CHECK(!held.empty() && held[0] == kGuardShard);
  for (const uint32_t shard : held.subspan(1)) state.shards[shard]->token().uses().NoteUnchanged();
  const std::vector<uint32_t> changed = Outdated(Scope::kKeyCounts);
  if (!std::ranges::includes(held, changed)) return false;  // S2
  if (scope == Scope::kKeyCounts) {
    for (const uint32_t shard : changed) ReadShard(state, shard);
    return true;
  }
  for (const uint32_t shard : Outdated(scope)) {
    if (std::ranges::binary_search(held, shard)) ReadShard(state, shard);
  }
  return true;
}

bool ShardSummary::TryRefresh(const ExecutorState& state, Scope scope) {
  const std::vector<uint32_t> shards = Outdated(scope);
  TokenSet others(state.env.executor(), state.shards);
  for (const uint32_t shard : std::span(shards).subspan(1)) {
    if (!others.TryTake(shard)) return false;
  }
  return Refresh(state, scope, shards);
}

// Replaces the cached statistics of one partition, and clears its flags. The caller's command may
// still change kGuardShard afterwards, which is why every refresh reads that partition.
void ShardSummary::ReadShard(const ExecutorState& state, uint32_t shard) {
  ShardFigures& figures = figures_[shard];
  totals_.Subtract(figures);
  CountKeys(shard, UINT64_MAX);
  figures.Read(state, shard);
  totals_.Add(shard, figures);
  CountKeys(shard, 1);
  keys_changed_.Clear(shard);
  state.keyspaces[shard]->ListenToKeyCount(this);  // S1
  state.shards[shard]->token().uses().Rearm(ShardWatcher::kSummary);
}

// Adds the partition's cached key counts to keys_ if `sign` is 1, and subtracts them if `sign` is
// UINT64_MAX (-1).
void ShardSummary::CountKeys(uint32_t shard, uint64_t sign) {
  const std::vector<DbStats>& dbs = figures_[shard].dbs;
  if (keys_.size() < dbs.size()) keys_.resize(dbs.size());
  for (size_t db = 0; db < dbs.size(); ++db) {
    if (dbs[db].keys == 0) continue;
    if (keys_[db] == nullptr) keys_[db] = std::make_unique<PrefixSums>(figures_.size());
    keys_[db]->Add(shard, sign * dbs[db].keys);
  }
}

const PrefixSums* ShardSummary::KeysOf(DbIndex db) const {
  return db.value < keys_.size() ? keys_[db.value].get() : nullptr;
}

uint64_t ShardSummary::KeyCount(DbIndex db) const {
  const PrefixSums* const keys = KeysOf(db);
  return keys == nullptr ? 0 : keys->total();
}

uint32_t ShardSummary::RandomShard(DbIndex db, Prng& prng) const {
  CHECK(KeyCount(db) > 0);
  uint64_t rank = prng.Below(KeyCount(db));
  return static_cast<uint32_t>(KeysOf(db)->Find(&rank));
}

std::optional<uint32_t> ShardSummary::NextWithKeys(DbIndex db, uint32_t from) {
  const std::optional<uint32_t> changed = keys_changed_.Next(from);
  const PrefixSums* const keys = KeysOf(db);
  const std::optional<size_t> counted = keys == nullptr ? std::nullopt : keys->NextAboveZero(from);
  if (!counted) return changed;
  return std::min(static_cast<uint32_t>(*counted), changed.value_or(UINT32_MAX));
}

}  // namespace norn
