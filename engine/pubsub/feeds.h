#pragma once
// A feed is a link from another node's endpoint, on which this node pushes what that endpoint's clients want (wants.h):
//
//   message channel message          PUBLISH ran here. Endpoints of 0.7.0 ignore this push, and use the copy on the cluster bus
//   smessage channel message         SPUBLISH ran here
//   event channel message            a keyspace notification
//   changed role cause [change ...]  role: "primary" or "replica"; cause: a client id; change: [key unasked reader ...], or [] for all keys
//   goodbye                          this node exits, and has pushed all of its messages
//
// An endpoint tells its wants to every node, whatever slots that has. So nothing is subscribed again after a slot move or a failover.
//
//   F1  Only the node at which something happens first passes it on. Messages of the bus and events that are echoes are not.
//   F2  A feed gets its pushes in the order of their shard's token.
//   F3  A feed is a client, with the output limits of subscribers. Nothing waits for it; one that falls behind is closed.
//
// The wants change under every token, and are read under any. Never parks.

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/env/clock.h"
#include "engine/env/executor.h"
#include "engine/keyspace/tracking.h"
#include "engine/pubsub/channel_registry.h"
#include "engine/pubsub/wants.h"

namespace norn {

namespace feed_word {
inline constexpr std::string_view kMessage = "message";
inline constexpr std::string_view kShardMessage = "smessage";
inline constexpr std::string_view kEvent = "event";
inline constexpr std::string_view kChanged = "changed";
inline constexpr std::string_view kGoodbye = "goodbye";
inline constexpr std::string_view kPrimary = "primary";
inline constexpr std::string_view kReplica = "replica";
}  // namespace feed_word

// Changes of keys that are passed on together.
struct KeyChanges {
  std::vector<TrackingTable::Change> changes;
  ClientId cause;  // the client that made them, which may not want to hear of them (NOLOOP)
  bool at_replica = false;        // they happened at one
  bool for_readers_only = false;  // those who listen to prefixes are told otherwise
};

class Feeds {
 public:
  // `registries`: by executor; outlives it.
  Feeds(env::Executor& executor, env::Clock& clock,
        const std::vector<std::unique_ptr<ChannelRegistry>>& registries);

  // ---- the link's executor, with every token ----
  // Makes the session a feed, if it is none. Requires session.handle.
  void Open(Session& session);
  // `count`: of the endpoint's clients that want it; 0 ends the want. Requires Open.
  void Set(ClientId feed, const Want& want, uint64_t count);
  // Tells whether it needs the changes of keys that have no readers (TrackingTable::AddListener). Requires Open.
  bool ListensToPrefixes(ClientId feed) const;
  // Requires: Close returned true.
  void Forget(ClientId feed);
  // Returns the time since the last message or notification, whether or not a feed wanted it; nullopt: there was none.
  std::optional<Duration> SinceLastMessage() const;

  // ---- the link's executor, without a token ----
  // Nothing more is pushed to the session. True: it was a feed, and Forget is to be called.
  bool Close(const Session& session);

  // ---- any executor, with a token ----
  bool empty() const { return feeds_.empty(); }
  // Returns how many clients of other endpoints have that subscription.
  uint64_t Subscribers(ChannelKind kind, std::string_view name) const;
  // Returns how often they receive a message of PUBLISH, by the channel's name or by a pattern.
  uint64_t Receivers(std::string_view channel) const;
  // Adds the names that they subscribe to.
  void AddNames(ChannelKind kind, std::set<std::string>* names) const;
  // Sends a message of PUBLISH.
  void TellMessage(std::string_view channel, std::string_view message);
  // Sends to the subscribers of a shard channel, and returns their number.
  uint64_t TellShardMessage(std::string_view channel, std::string_view message);
  void TellEvent(std::string_view channel, std::string_view message);
  void TellChanges(const KeyChanges& batch);

 private:
  using Names = std::map<std::string, uint64_t, std::less<>>;
  struct Feed {
    uint32_t executor = 0;
    std::array<Names, kWantKinds> wants = {};

    const Names& Of(WantKind kind) const { return wants[static_cast<size_t>(kind)]; }
  };

  // Each executor writes its own cache line.
  struct alignas(64) LastMessage {
    Instant at = Instant::Past();
  };

  void NoteMessage();
  // Sends to the feeds that want the channel, by its name or by a pattern.
  void TellChannel(std::string_view word, std::string_view channel, std::string_view message);
  static std::string EncodeChanges(const Feed& feed, const KeyChanges& batch);
  void Send(uint64_t id, const Feed& feed, std::string bytes);

  env::Executor& executor_;
  env::Clock& clock_;
  const std::vector<std::unique_ptr<ChannelRegistry>>& registries_;
  std::map<uint64_t, Feed> feeds_;                        // by the id of the link's session
  std::vector<std::map<uint64_t, ClientHandle*>> links_;  // by executor, and that one's own
  std::vector<LastMessage> last_messages_;                // by executor
};

}  // namespace norn
