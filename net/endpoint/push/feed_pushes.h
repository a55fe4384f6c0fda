#pragma once
// Reads what another node pushes on a feed. engine/pubsub/feeds.h has the format.
//
// Pure; runs anywhere, never parks.

#include <optional>
#include <string>
#include <variant>

#include "engine/pubsub/channel_kind.h"
#include "engine/pubsub/feeds.h"
#include "net/wire/reply_parser.h"

namespace norn::net::endpoint {

struct FeedMessage {
  ChannelKind kind = ChannelKind::kChannel;
  std::string channel;
  std::string text;
};
struct FeedGoodbye {};
// Of a later release.
struct UnknownPush {};

using FeedPush = std::variant<FeedMessage, KeyChanges, FeedGoodbye, UnknownPush>;

// Returns nullopt if it is malformed.
std::optional<FeedPush> DecodeFeedPush(Reply push);

}  // namespace norn::net::endpoint
