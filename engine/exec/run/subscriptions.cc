#include "engine/exec/run/subscriptions.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/key_slot.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/run/blocking.h"
#include "engine/exec/run/runner.h"
#include "engine/fiber/spawn.h"

namespace norn {
namespace {

// More invalidations at once would stall the partitions, and could exceed the output limit of a feed.
constexpr size_t kNamedKeysMax = 100'000;

// Tells whether the node has deleted a key or field on its own. "del" follows the expiry of a hash's last field.
bool IsOwnDeletion(const KeyEvent& event, const KeyEvent* previous) {
  if (event.name == "expired" || event.name == "evicted" || event.name == "hexpired") return true;
  return event.name == "del" && previous != nullptr && previous->name == "hexpired" &&
         previous->key == event.key;
}

void BreakWatchesIn(Keyspace& keyspace, const SlotSet& slots, const cluster::SlotRoutes& routes) {
  for (uint32_t i = 0; i < keyspace.databases_used() && !keyspace.watch().empty(); ++i) {
    keyspace.watch().BumpIf(DbIndex{i}, [&](std::string_view name) {
      const Key key = keyspace.MakeKey(name);
      return slots.Contains(key.slot) &&
             !(routes.ShardServes(key.slot) && keyspace.db(DbIndex{i}).Peek(key));
    });
  }
}

void ForgetInDirectories(const PubSub::NameList& names, ExecutorState& state) {
  PartitionSet partitions(state.shard_count);
  for (const auto& [kind, name] : names) partitions.AddChannel(kind, name, state.view());
  LockSet locks(state.env.executor(), state.partitions);
  locks.Collect(partitions.Ascending());
  state.node.pubsub().Forget(names);
}

void AbandonFeed(Session& session, ExecutorState& state) {
  Feeds& feeds = state.node.pubsub().feeds();
  if (!feeds.Close(session)) return;
  session.client_class = ClientClass::kNormal;
  LockSet locks(state.env.executor(), state.partitions);
  locks.Collect(EveryPartition(state.shard_count));
  if (feeds.ListensToPrefixes(session.id)) {
    for (uint32_t i = 0; i < state.shard_count; ++i)
      state.keyspaces[i]->tracking().RemoveListener();
  }
  feeds.Forget(session.id);
}

}  // namespace

void AbandonSubscriptions(Session& session, ExecutorState& state) {
  state.node.monitors().End(session);
  if (session.pinned) AbandonFeed(session, state);
  if (state.node.invalidations().End(session)) {
    LockSet locks(state.env.executor(), state.partitions);
    locks.Collect(EveryPartition(state.shard_count));
    state.node.invalidations().ForgetEndedPrefixes();
    for (uint32_t i = 0; i < state.shard_count; ++i) {
      state.keyspaces[i]->tracking().RemoveListener();
    }
  }
  if (session.subscriptions == nullptr) return;
  const PubSub::NameList ended = state.node.pubsub().EndSubscriptions(session);
  if (!ended.empty()) ForgetInDirectories(ended, state);
}

void EndLostShardChannels(ExecutorState& state) {
  if (state.routes.owners.empty() || state.single_server) return;
  PubSub::NameList ended = state.node.pubsub().EndShardChannels(
      [&](std::string_view name) { return !state.routes.ShardServes(KeySlot(name)); });
  if (ended.empty()) return;
  SpawnFiber(state.env.executor(),
             [&state, ended = std::move(ended)] { ForgetInDirectories(ended, state); });
}

void ChangeTrackedKeys(ExecutorState& state, const SlotSet& slots) {
  if (!state.slot_rules) {
    size_t keys = 0;
    for (uint32_t i = 0; i < state.shard_count; ++i) keys += state.keyspaces[i]->tracking().keys();
    for (uint32_t i = 0; i < state.shard_count; ++i) {
      TrackingTable& tracking = state.keyspaces[i]->tracking();
      keys >= kNamedKeysMax ? tracking.Flushed()
                            : tracking.ChangedIf([](std::string_view) { return true; });
    }
    return;
  }
  size_t left = kNamedKeysMax;
  for (const SlotId slot : slots) {
    TrackingTable& tracking = state.keyspaces[state.key_map.ShardOfSlot(slot)]->tracking();
    left -= tracking.ChangedSlot(slot, left);
    if (left == 0) tracking.Flushed();
  }
}

void InvalidateSlots(ExecutorState& state, const SlotSet& slots) {
  CHECK(state.slot_rules);
  std::vector<uint32_t> partitions;
  for (const SlotId slot : slots) partitions.push_back(state.key_map.ShardOfSlot(slot));
  std::ranges::sort(partitions);
  partitions.erase(std::unique(partitions.begin(), partitions.end()), partitions.end());
  LockSet locks(state.env.executor(), state.partitions);
  locks.Collect(partitions);
  for (const uint32_t partition : partitions)
    BreakWatchesIn(*state.keyspaces[partition], slots, state.routes);
  ChangeTrackedKeys(state, slots);
  Runner(state).TellTrackers(partitions, ClientId{});
  // Keys that are tracked by prefix have no rows. Clients of endpoints hear of them from the other node too.
  if (!partitions.empty() && state.keyspaces[partitions[0]]->tracking().has_listeners()) {
    state.node.invalidations().InvalidatePrefixesOfNormalPort();
  }
}

void NoteRedirectedWrite(ExecutorState& state, DbIndex db, std::string_view name) {
  const Key key = state.view().MakeKey(name);
  const uint32_t partition = state.key_map.ShardOf(key);
  Keyspace& keyspace = *state.keyspaces[partition];
  if (db.value >= keyspace.database_count()) return;
  if (keyspace.db(db).Peek(key)) {  // it has expired, and clients may have cached it
    keyspace.tracking().Changed(name);
    Runner(state).TellTrackers({&partition, 1}, ClientId{});
  }
  keyspace.waits().Touch(db, name);
  if (keyspace.waits().has_ready()) ServeWaiters(state, {&partition, 1});
}

void MarkEchoes(std::vector<KeyEvent>& events, const cluster::SlotRoutes& routes, bool moves) {
  const KeyEvent* previous = nullptr;
  for (KeyEvent& event : events) {
    const bool is_own = IsOwnDeletion(event, std::exchange(previous, &event));
    const SlotId slot = KeySlot(event.key);
    const bool imports = routes.importing.contains(slot);
    // A slot that moves in one piece has its keys here before it is owned.
    const bool serves = routes.ShardServes(slot) || imports;
    const bool moved = moves && (imports || routes.migrating.contains(slot));
    // Another node's keys are hidden here, and so neither expire nor are evicted. The routes may learn of a move only later.
    event.is_echo = !routes.is_primary || (!is_own && (!serves || moved));
  }
}

}  // namespace norn
