#pragma once
// A node's channels: who listens, and getting messages to them. See README.md for the way of a message.
//
//   P1  A subscription stands in the registry of its client's executor, in the client's own list, and is counted in the
//       directory of its channel's shard, or in the one that all shards share (StandsInEveryShard). The first two change together;
//       the directory changes with them, or later when a client goes or a slot is lost.
//   P2  Messages of one publisher reach a client in the order of their PUBLISH: each is posted to the client's executor before
//       its publisher is answered, and posts keep the order of cause and effect (executor.h O1).
//
// Never parks. Which tokens a call needs is said there; "the client's executor" is the one that calls.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/env/executor.h"
#include "engine/keyspace/key_events.h"
#include "engine/keyspace/key_map.h"
#include "engine/pubsub/channel_directory.h"
#include "engine/pubsub/channel_kind.h"
#include "engine/pubsub/channel_registry.h"
#include "engine/pubsub/feeds.h"
#include "engine/pubsub/wants.h"

namespace norn {

class PubSub {
 public:
  PubSub(env::Executor& executor, env::Clock& clock, const KeyMap& key_map);
  ~PubSub();

  uint32_t ShardOf(std::string_view channel) const {
    return key_map_.ShardOf(key_map_.MakeKey(channel));
  }
  ChannelRegistry& registry(uint32_t executor) { return *registries_[executor]; }
  Feeds& feeds() { return feeds_; }
  Wants& wants() { return wants_; }

  // ---- the client's executor, with the tokens of the names' shards; requires session.handle ----
  // False: it listened to it already.
  bool Subscribe(ChannelKind kind, std::string_view name, Session& session);
  // False: it did not listen to it.
  bool Unsubscribe(ChannelKind kind, std::string_view name, Session& session);

  // ---- the client's executor, in two steps for those who hold no tokens yet ----
  using NameList = std::vector<std::pair<ChannelKind, std::string>>;
  // The client hears no more; returns what Forget is to be told.
  NameList EndSubscriptions(Session& session);
  // Ends subscriptions to shard channels for which `lost` is true and tells their clients; those of the endpoint keep
  // theirs. Returns what Forget is to be told, a name as often as it had clients.
  template <typename Lost>
  NameList EndShardChannels(Lost&& lost) {
    NameList ended;
    for (std::string& name : Here().Names(ChannelKind::kShardChannel)) {
      if (lost(name)) EndShardChannel(name, &ended);
    }
    return ended;
  }
  // Takes them out of the directories. Requires the tokens of the names' shards.
  void Forget(const NameList& names);

  // ---- a client that moves to another executor; both require every lock, and that no message is on its way ----
  struct MovedSubscription {
    ChannelKind kind;
    std::string_view name;                  // in the client's own list
    std::shared_ptr<const acl::User> user;  // who had the right to it when it began
  };
  // Takes the client's subscriptions from the current executor.
  std::vector<MovedSubscription> Depart(Session& session);
  // Gives them to the current executor.
  void Arrive(Session& session, std::vector<MovedSubscription> subscriptions);

  // ---- any executor, with the token of the channel's shard ----
  // Returns how many times clients hear of it; of a shard channel, also those of other endpoints.
  uint64_t Publish(bool sharded, std::string_view channel, std::string_view message);
  // Returns what Publish would, and sends nothing.
  uint64_t Audience(bool sharded, std::string_view channel);
  uint64_t Subscribers(ChannelKind kind, std::string_view name);
  // With every token, or with any for patterns. Names in order of their shards, behind those that all shards share.
  std::vector<std::string> Names(ChannelKind kind);
  size_t Count(ChannelKind kind);
  // What `shard` adds to that. With its token only.
  size_t CountAt(uint32_t shard, ChannelKind kind) const;

  // Tells of events of keys of `shard`, whose token is held. `wanted`: kNotify bits (which channels there are).
  void TellEvents(uint32_t shard, const std::vector<KeyEvent>& events, uint32_t wanted);

  // ---- executor 0 ----
  // What another node published. `hearers`: kOfNormalPort if the message also comes by a feed.
  void DeliverFromBus(ChannelKind kind, std::string_view channel, std::string_view message,
                      Hearers hearers);
  // What another node pushed for the clients of this node's endpoint.
  void DeliverFromFeed(ChannelKind kind, std::string_view channel, std::string_view message);
  // Between these two calls the messages of other nodes wait. They take no lock, so they could miss a client that moves.
  void HoldRemoteMessages();
  void ReleaseRemoteMessages();

 private:
  struct Delivery;
  struct HeldMessage {
    ChannelKind kind;
    std::string channel;
    std::string text;
    Hearers hearers;
  };
  struct Message {
    ChannelKind kind;
    std::string_view channel;
    std::string_view text;
    Hearers hearers = Hearers::kAll;
  };

  ChannelRegistry& Here() { return *registries_[executor_.Current()]; }
  void EndShardChannel(const std::string& name, NameList* ended);
  ChannelDirectory& DirectoryOf(ChannelKind kind, std::string_view name);
  // Requires the token of `shard`: the channel's own, or any for a channel of key events.
  ChannelAudience AudienceIn(uint32_t shard, ChannelKind kind, std::string_view channel) const;
  uint64_t PublishIn(uint32_t shard, const Message& message);
  void DeliverAt(uint32_t executor, const Message& message);
  void DeliverEverywhere(const Message& message);
  // The executor's first subscription began or its last one ended.
  void TellInterest(bool any);

  env::Executor& executor_;
  const KeyMap key_map_;
  std::vector<std::unique_ptr<ChannelRegistry>> registries_;    // by executor
  std::vector<std::unique_ptr<ChannelDirectory>> directories_;  // by shard
  ChannelDirectory shared_directory_;  // changes under every token, and is read under any
  std::vector<char> interested_;       // executor 0's: which executors have subscribers at all
  std::optional<std::vector<HeldMessage>> held_;  // executor 0's; set by HoldRemoteMessages
  Feeds feeds_;
  Wants wants_{executor_};
};

}  // namespace norn
