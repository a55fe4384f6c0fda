#include "engine/shard/subscriptions.h"

#include "engine/base/key_slot.h"
#include "engine/fiber/spawn.h"
#include "engine/shard/routing.h"
#include "engine/shard/token_set.h"

namespace norn {
namespace {

std::vector<uint32_t> ShardsOfNames(const PubSub::NameList& names, ExecutorState& state) {
  std::vector<char> wanted(state.shard_count);
  for (const auto& [kind, name] : names) {
    if (StandsInEveryShard(kind, name)) return EveryShard(state.shard_count);
    wanted[state.node.pubsub().ShardOf(name)] = 1;
  }
  std::vector<uint32_t> shards;
  for (uint32_t i = 0; i < state.shard_count; ++i) {
    if (wanted[i]) shards.push_back(i);
  }
  return shards;
}

void ForgetInDirectories(const PubSub::NameList& names, ExecutorState& state) {
  TokenSet tokens(state.env.executor(), state.shards);
  const std::vector<uint32_t> shards = ShardsOfNames(names, state);
  tokens.Collect(shards);
  for (const uint32_t shard : shards) state.node.pubsub().ForgetIn(shard, names);
}

void AbandonFeed(Session& session, ExecutorState& state) {
  Feeds& feeds = state.node.pubsub().feeds();
  if (!feeds.Close(session)) return;
  session.client_class = ClientClass::kNormal;
  TokenSet tokens(state.env.executor(), state.shards);
  tokens.Collect(EveryShard(state.shard_count));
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
    TokenSet tokens(state.env.executor(), state.shards);
    tokens.Collect(EveryShard(state.shard_count));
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

void MarkEchoes(std::vector<KeyEvent>& events, const cluster::SlotRoutes& routes, bool moves) {
  for (KeyEvent& event : events) {
    const SlotId slot = KeySlot(event.key);
    const bool imports = routes.importing.contains(slot);
    // A slot that moves in one piece has its keys here before it is owned.
    const bool serves = routes.is_primary && (routes.ShardServes(slot) || imports);
    const bool moved = moves && (imports || routes.migrating.contains(slot)) &&
                       event.name != "expired" && event.name != "evicted";
    event.is_echo = !serves || moved;
  }
}

}  // namespace norn
