#pragma once
// The rows of the pubsub commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/pubsub/pubsub_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kPubSubRows[] = {
    {"psubscribe", -2, kPubSub | kNoScript | kLoading | kStale | kSentinel | kHearsPatterns, "", "", Placement::kAllShards, handlers::PSubscribe, "pubsub", "2.0.0", "O(N), N the patterns", "Subscribes to channels that match patterns.", "pattern:pattern..."},
    {"publish", 3, kPubSub | kLoading | kStale | kFast | kMayReplicate | kSentinel, "", "", Placement::kChannel, handlers::Publish, "pubsub", "2.0.0", "O(N+M), N the subscribers of the channel, M the patterns that anybody listens to", "Posts a message to a channel.", "channel:string message:string"},
    {"pubsub", -2, 0, "", "", Placement::kHome, nullptr, "pubsub", "2.8.0", "That of the subcommand", "Commands for inspecting publish/subscribe.", ""},
    {"pubsub._count", -2, kAdmin | kNoScript | kNoMulti | kLoading | kStale | kAllowBusy, "", "", Placement::kChannels, handlers::PubSubCount, "pubsub", "9.1.0", "O(N*M), N the channels and M the patterns that anybody listens to", "Internal: counts the clients that would hear a message.", "channel:string..."},
    {"pubsub._patterns", 1, kAdmin | kNoScript | kNoMulti | kLoading | kStale | kAllowBusy, "", "", Placement::kAllShards, handlers::PubSubPatterns, "pubsub", "9.1.0", "O(N), N the patterns", "Internal: lists the patterns with subscribers.", ""},
    {"pubsub._relay", -2, kAdmin | kNoScript | kNoMulti | kLoading | kStale | kAllowBusy, "", "", Placement::kHome, handlers::PubSubRelay, "pubsub", "9.1.0", "O(N), N the keys", "Internal: reaches a client for another endpoint.", "step:string [arg:string]..."},
    {"pubsub._want", -1, kAdmin | kNoScript | kNoMulti | kLoading | kStale | kAllowBusy, "", "", Placement::kAllShards, handlers::PubSubWant, "pubsub", "9.1.0", "O(N), N the args", "Internal: says what the clients of an endpoint listen to.", "[arg:string]..."},
    {"punsubscribe", -1, kPubSub | kNoScript | kLoading | kStale | kSentinel, "", "", Placement::kAllShards, handlers::PUnsubscribe, "pubsub", "2.0.0", "O(N), N the patterns", "Unsubscribes from patterns of channels.", "[pattern:pattern]..."},
    {"spublish", 3, kPubSub | kLoading | kStale | kFast | kMayReplicate, "", "idx:1>range:0:1:0(NOT_KEY)", Placement::kChannel, handlers::SPublish, "pubsub", "7.0.0", "O(N), N the subscribers of the shard channel", "Posts a message to a shard channel.", "shardchannel:string message:string"},
    {"ssubscribe", -2, kPubSub | kNoScript | kLoading | kStale, "", "idx:1>range:-1:1:0(NOT_KEY)", Placement::kChannels, handlers::SSubscribe, "pubsub", "7.0.0", "O(N), N the shard channels", "Subscribes to shard channels.", "shardchannel:string..."},
    {"subscribe", -2, kPubSub | kNoScript | kLoading | kStale | kSentinel, "", "", Placement::kChannels, handlers::Subscribe, "pubsub", "2.0.0", "O(N), N the channels", "Subscribes to channels.", "channel:string..."},
    {"sunsubscribe", -1, kPubSub | kNoScript | kLoading | kStale, "", "idx:1>range:-1:1:0(NOT_KEY)", Placement::kAllShards, handlers::SUnsubscribe, "pubsub", "7.0.0", "O(N), N the shard channels", "Unsubscribes from shard channels.", "[shardchannel:string]...", {}, {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kOfEndedShardChannels},
    {"unsubscribe", -1, kPubSub | kNoScript | kLoading | kStale | kSentinel, "", "", Placement::kAllShards, handlers::Unsubscribe, "pubsub", "2.0.0", "O(N), N the channels", "Unsubscribes from channels.", "[channel:string]...", {}, {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kOfEndedChannels},
};

// The subcommands of one container stand together.
inline constexpr CommandSpec kPubSubSubcommandRows[] = {
    {"pubsub|channels", -2, kPubSub | kLoading | kStale, "", "", Placement::kAllShards, handlers::PubSubChannels, "pubsub", "2.8.0", "O(N), N the channels that anybody listens to", "Lists the channels with subscribers.", "[pattern:pattern]"},
    {"pubsub|help", 2, kLoading | kStale, "", "", Placement::kHome, handlers::PubSubHelp, "pubsub", "6.2.0", "O(1)", "Lists the subcommands of PUBSUB.", ""},
    {"pubsub|numpat", 2, kPubSub | kLoading | kStale, "", "", Placement::kAllShards, handlers::PubSubNumPat, "pubsub", "2.8.0", "O(1)", "Returns the number of patterns with subscribers.", "", {}, {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kAnyOne},
    {"pubsub|numsub", -2, kPubSub | kLoading | kStale, "", "", Placement::kAllShards, handlers::PubSubNumSub, "pubsub", "2.8.0", "O(N), N the channels asked for", "Returns the number of subscribers of channels.", "[channel:string]...", {}, {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kOfCountedChannels},
    {"pubsub|shardchannels", -2, kPubSub | kLoading | kStale, "", "", Placement::kAllShards, handlers::PubSubShardChannels, "pubsub", "7.0.0", "O(N), N the shard channels that anybody listens to", "Lists the shard channels with subscribers.", "[pattern:pattern]"},
    {"pubsub|shardnumsub", -2, kPubSub | kLoading | kStale, "", "", Placement::kAllShards, handlers::PubSubShardNumSub, "pubsub", "7.0.0", "O(N), N the shard channels asked for", "Returns the number of subscribers of shard channels.", "[shardchannel:string]...", {}, {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kOfCountedChannels},
};
// clang-format on

inline constexpr Family kPubSubFamily = {
    .name = "pubsub", .commands = kPubSubRows, .subcommands = kPubSubSubcommandRows};

}  // namespace norn
