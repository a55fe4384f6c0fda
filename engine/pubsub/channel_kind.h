#pragma once
// What a client can listen to.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/session/session.h"

namespace norn {

enum class ChannelKind : uint8_t {
  kChannel,
  kPattern,       // of channels
  kShardChannel,  // belongs to a slot; patterns do not see it
};
inline constexpr size_t kChannelKinds = 3;

// A client's own list of one kind.
inline Subscriptions::Names& NamesOf(Subscriptions& subscriptions, ChannelKind kind) {
  if (kind == ChannelKind::kPattern) return subscriptions.patterns;
  return kind == ChannelKind::kShardChannel ? subscriptions.shard_channels : subscriptions.channels;
}

// Estimates what a subscription takes in the client's list, the registry and the directory, each of which has its name.
inline size_t SubscriptionBytes(ChannelKind kind, std::string_view name) {
  return (kind == ChannelKind::kPattern ? 768 : 352) + 3 * name.size();
}

// Which of this node's clients get a message. Those of its endpoint hear of other nodes by feeds (feeds.h), so they must not also get
// the copy that reaches this node as a member of a shard.
enum class Hearers : uint8_t { kAll, kOfNormalPort, kOfEndpoint };

inline bool IsEndpointClient(const Session& session) { return session.endpoint != nullptr; }

inline bool IsAmong(const Session& session, Hearers hearers) {
  return hearers == Hearers::kAll || IsEndpointClient(session) == (hearers == Hearers::kOfEndpoint);
}

inline constexpr std::string_view kKeyspacePrefix = "__keyspace@";
inline constexpr std::string_view kKeyeventPrefix = "__keyevent@";

// "__keyspace@0__:key" and "__keyevent@0__:set".
inline bool IsKeyEventChannel(std::string_view channel) {
  return channel.starts_with(kKeyspacePrefix) || channel.starts_with(kKeyeventPrefix);
}

// Whether a message for its subscribers may come from any shard, and not just from the channel's own.
inline bool StandsInEveryShard(ChannelKind kind, std::string_view name) {
  return kind == ChannelKind::kPattern ||
         (kind == ChannelKind::kChannel && IsKeyEventChannel(name));
}

}  // namespace norn
