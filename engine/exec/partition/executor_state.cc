#include "engine/exec/partition/executor_state.h"

#include <algorithm>
#include <utility>

#include "engine/command/table.h"
#include "engine/exec/partition/copies/hot_copies.h"
#include "engine/exec/partition/locks/contention.h"
#include "engine/exec/partition/script_home.h"

namespace norn {

env::LogLevel LogMinimum(const config::Options& options) {
  switch (options.loglevel) {
    case config::Verbosity::kDebug:
      return env::LogLevel::kDebug;
    case config::Verbosity::kVerbose:
      return env::LogLevel::kVerbose;
    case config::Verbosity::kNotice:
      return env::LogLevel::kNotice;
    case config::Verbosity::kWarning:
      return env::LogLevel::kWarning;
    case config::Verbosity::kNothing:
      break;
  }
  return env::kNoLines;
}

ExecutorState::ExecutorState(env::Env& env, NodeControl& node, uint32_t index,
                             config::Config config, Partition* const* partitions,
                             Keyspace* const* keyspaces, const KeyMap& key_map)
    : env(env),
      node(node),
      log(env, LogMinimum(config.options)),
      index(index),
      key_map(key_map),
      shard_count(key_map.shard_count),
      partitions(partitions),
      keyspaces(keyspaces),
      config(std::move(config)),
      names(this->config.renames),
      scripts(std::make_unique<ScriptHome>(env)),
      contention(std::make_unique<Contention>(env.executor().Count(), shard_count)),
      copies(std::make_unique<HotCopies>(env.executor(), shard_count)),
      cluster_mode(this->config.options.cluster_enabled),
      slot_rules(config::HasSlotRules(this->config.options)),
      single_server(cluster_mode && !slot_rules),
      eviction_random(env.entropy().Next()) {
  stats.commands.resize(CommandIdCount());
  own_memory.SetPartitionCount(shard_count);
}

ExecutorState::~ExecutorState() = default;

void ExecutorState::AdoptRoutes(cluster::SlotRoutes adopted) {
  if (slot_counters != nullptr) {  // a slot that changes its owner starts at zero
    for (uint16_t slot = 0; slot < kSlotCount; ++slot) {
      if (routes.ShardServes(SlotId{slot}) != adopted.ShardServes(SlotId{slot})) {
        slot_counters->slots[slot] = {};
      }
    }
  }
  routes = std::move(adopted);
  // Ignores moves to and from forgotten nodes, because a client cannot be sent there.
  const auto leads_nowhere = [](const auto& open) { return open.second == cluster::kNoRoute; };
  std::erase_if(routes.migrating, leads_nowhere);
  std::erase_if(routes.importing, leads_nowhere);
  stable_slots.ClearAll();
  waits.WakeAll("slot");
  for (BlockedOnKeys* blocked : blocked_commands) blocked->AskForRedirect();
  if (!routes.state.ok || !routes.is_primary || routes.self == cluster::kNoRoute) return;
  if (single_server && std::ranges::count(routes.owners, routes.self) != kSlotCount) return;
  const auto begin = routes.owners.begin(), end = routes.owners.end();
  const auto slot_at = [begin](auto at) { return SlotId{static_cast<uint16_t>(at - begin)}; };
  for (auto first = std::find(begin, end, routes.self); first != end;) {
    const auto gap = std::find_if(first, end, [this](auto owner) { return owner != routes.self; });
    stable_slots.SetRange({slot_at(first), slot_at(gap - 1)});
    first = std::find(gap, end, routes.self);
  }
  for (const auto& [slot, to] : routes.migrating) stable_slots.Clear(slot);
  for (const auto& [slot, from] : routes.importing) stable_slots.Clear(slot);
  stable_slots -= routes.held;
}

void ExecutorState::AdoptCondition(const NodeCondition& adopted) {
  // During a FAILOVER there is no primary to name yet, and this node may become the primary again.
  const auto follows = [this](const NodeCondition& one) {
    return one.replica && (cluster_mode || !one.primary.empty());
  };
  const bool demoted = follows(adopted) && !follows(condition);
  const bool promoted = !adopted.replica && condition.replica;
  const bool other_primary = adopted.primary != condition.primary;
  condition = adopted;
  if (promoted || other_primary) waits.WakeAll("slot");
  if (!demoted) return;
  for (BlockedOnKeys* blocked : blocked_commands) blocked->Unblock(BlockedCall::End::kRoleChange);
}

void ExecutorState::AdoptGroups(const std::shared_ptr<const KeyGroups>& adopted) {
  if (adopted == groups) return;
  groups = adopted;
  group_states = std::vector<GroupState>(groups == nullptr ? 0 : groups->size());
  has_caps = groups != nullptr && groups->capped() != 0;
}

void ExecutorState::AdoptLogLevel() { log.SetMinimum(LogMinimum(config.options)); }

}  // namespace norn
