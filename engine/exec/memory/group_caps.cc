#include "engine/exec/memory/group_caps.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/command/access.h"

namespace norn {
namespace {

// The most growth that a partition leaves unpublished. More would make evictions come in bursts.
constexpr uint64_t kSlackBytesMax = 4096;

// Tells whether the command only takes from a key with these flags, as LMOVE does from its source.
bool IsSourceOfMove(uint32_t flags) {
  return (flags & (kKeyDelete | kKeyInsert | kKeyUpdate)) == kKeyDelete;
}

}  // namespace

void PublishGroups(ExecutorState& state, uint32_t partition, bool is_volatile) {
  CHECK(state.has_caps);
  const KeyGroups& groups = *state.groups;
  const auto by_group = state.keyspaces[partition]->SumGroups();
  ForEachIndex(groups.capped(), [&](uint32_t group) {
    const KeySums& sums = by_group[group];
    const bool is_evictable = (groups.evictable() & BitOfIndex(group)) != 0;
    // All partitions together leave at most 1% of the cap unpublished.
    const uint64_t slack_bytes =
        std::min(groups[group].cap_bytes / 100 / state.shard_count, kSlackBytesMax);
    state.memory->groups().Publish(
        state.env.executor(), partition, group,
        {.bytes = sums.bytes, .victims = is_evictable ? sums.Count(is_volatile) : 0}, slack_bytes);
  });
}

GroupSet CappedGroupsGrownBy(const CommandSpec& spec, std::span<const std::string_view> words,
                             DbIndex db, const ExecutorState& state) {
  CHECK(state.has_caps);
  const bool may_import = spec.Has(kTakesPayload) && !state.routes.importing.empty();
  if (may_import && state.routes.importing.contains(KeySlot(words[1]))) return 0;
  const KeyGroups& groups = *state.groups;
  GroupSet grown = 0;
  GroupSet sources = 0;
  for (const KeyPosition& key : FindKeysForAccess(spec, words)) {
    if ((key.flags & (kKeyRo | kKeyRm | kKeyNotKey)) != 0) continue;
    (IsSourceOfMove(key.flags) ? sources : grown) |=
        BitOfIndex(groups.GroupOf(db, words[key.word]));
  }
  // A move within a group is how workers take jobs, so a full queue must allow it.
  return grown & ~sources & groups.capped();
}

bool IsGroupFull(env::Executor& executor, GroupAccount& account, const KeyGroups& groups,
                 uint32_t group) {
  const uint64_t cap_bytes = groups[group].cap_bytes;
  return cap_bytes != 0 && account.BytesOf(executor, group) >= cap_bytes &&
         !account.VictimsOf(group).HasAny(executor);
}

std::string RefuseForCap(ExecutorState& state, GroupSet full, uint32_t partition, CapError error) {
  CHECK(full != 0);
  NORN_COVER("group_refuses_write");
  const auto group = static_cast<uint32_t>(std::countr_zero(full));
  ++state.keyspaces[partition]->group_counters()[group].rejected_writes;
  if (error == CapError::kOom) ++state.stats.oom_errors_of_caps;
  return fmt::format("OOM command not allowed when used memory of key group '{}' > its cap.",
                     (*state.groups)[group].name);
}

}  // namespace norn
