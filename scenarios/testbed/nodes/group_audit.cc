#include "scenarios/testbed/nodes/group_audit.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>
#include <vector>

#include "engine/exec/partition/executor_state.h"
#include "scenarios/testbed/nodes/index_audit.h"

namespace norn::scenarios {
namespace {

// The manual's share of the table in a key's size.
constexpr uint64_t kTableShareBytes = 16;

// Returns the group of the longest selector that matches the key, unless the database has a group.
uint32_t GroupByNames(const KeyGroups& groups, std::optional<uint32_t> of_db,
                      std::string_view key) {
  if (of_db) return *of_db;
  uint32_t best = groups.Find("*").value();
  for (uint32_t group = 0; group < groups.size(); ++group) {
    const std::string_view name = groups[group].name;
    if (name.ends_with('*') && key.starts_with(name.substr(0, name.size() - 1)) &&
        name.size() > groups[best].name.size())
      best = group;
  }
  return best;
}

std::string CompareGroupCounts(const Keyspace& keyspace) {
  const KeyGroups& groups = *keyspace.groups();
  std::vector<KeySums> found(groups.size());
  for (uint32_t index = 0; index < keyspace.databases_used(); ++index) {
    const Db* const db = keyspace.FindDb(DbIndex{index});
    if (db == nullptr || db->Size() == 0) continue;
    const std::optional<uint32_t> of_db = groups.Find(fmt::format("db={}", index));
    db->ForEach([&](const Entry& key) {
      found[GroupByNames(groups, of_db, key.key())] +=
          {.keys = 1,
           .deadlines = key.has_deadline() ? 1U : 0U,
           .bytes = key.SizeBytes() + key.OutsideBytes() + key.ColdBytes() + kTableShareBytes};
    });
  }
  const auto counted = keyspace.SumGroups();
  const auto shown = [](const KeySums& sums) {
    return fmt::format("{} keys, {} TTLs and {} bytes", sums.keys, sums.deadlines, sums.bytes);
  };
  for (uint32_t group = 0; group < groups.size(); ++group) {
    if (counted[group] == found[group]) continue;
    return fmt::format("a partition counts {} for the group {}, and has {}", shown(counted[group]),
                       groups[group].name, shown(found[group]));
  }
  return "";
}

uint64_t ProtectedEvictionsOf(const Keyspace& keyspace) {
  uint64_t evictions = 0;
  for (uint32_t group = 0; group < keyspace.groups()->size(); ++group) {
    if ((*keyspace.groups())[group].policy == config::GroupPolicy::kNoEviction)
      evictions += keyspace.group_counters()[group].evicted_keys;
  }
  return evictions;
}

}  // namespace

std::optional<std::string> GroupAudit::Look(const ExecutorState& first) {
  if (first.groups == nullptr) return std::nullopt;
  if (steps_to_skip_ > 0) {
    --steps_to_skip_;
    return std::nullopt;
  }
  // An audit skips one step for each partition and key, so that a run's time does not grow with the square of its data.
  steps_to_skip_ = first.shard_count;
  if (!AreAllPartitionsFree(first)) return std::nullopt;
  uint64_t evictions = 0;
  for (uint32_t partition = 0; partition < first.shard_count; ++partition) {
    const Keyspace& keyspace = *first.keyspaces[partition];
    if (keyspace.groups() != first.groups.get())
      return "a partition has other groups than its node";
    evictions += ProtectedEvictionsOf(keyspace);
    // The counts lack some keys during a recount, and include those of a cleared slot until they are freed.
    if (keyspace.IsRecounting() || keyspace.HasDeleted()) continue;
    steps_to_skip_ += keyspace.KeyCount();
    if (std::string wrong = CompareGroupCounts(keyspace); !wrong.empty()) return wrong;
  }
  const bool has_same_groups = std::exchange(groups_, first.groups) == first.groups;
  const bool has_evicted = std::exchange(protected_evictions_, evictions) < evictions;
  return has_same_groups && has_evicted ? "a protected group has evicted a key" : "";
}

}  // namespace norn::scenarios
