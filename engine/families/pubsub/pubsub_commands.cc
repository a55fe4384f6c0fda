// SUBSCRIBE and its kin, PUBLISH, PUBSUB. Who hears what is engine/pubsub's matter; here words are read and subscriptions
// confirmed.

#include "engine/families/reach.h"
#include "engine/pubsub/pubsub.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/base/glob.h"
#include "engine/command/node_control.h"
#include "engine/command/replies.h"
#include "engine/families/pubsub/pubsub_handlers.h"
#include "engine/pubsub/remote_answers.h"

namespace norn::handlers {
namespace {

size_t CountOf(const Session& session, ChannelKind kind) {
  if (session.subscriptions == nullptr) return 0;
  const Subscriptions& own = *session.subscriptions;
  return kind == ChannelKind::kShardChannel ? own.shard_channels.size()
                                            : own.channels.size() + own.patterns.size();
}

// How many subscriptions are left is told with each, channels and patterns together.
void Confirm(CommandContext& c, std::string_view verb, std::optional<std::string_view> name,
             ChannelKind kind) {
  c.reply.Push(3);
  c.reply.Bulk(verb);
  if (name) {
    c.reply.Bulk(*name);
  } else {
    c.reply.Null();
  }
  c.reply.Integer(static_cast<int64_t>(CountOf(c.session, kind)));
}

// False, with the error written: there is nobody to send messages to. Else what was pushed so far stands before the reply.
bool Reachable(CommandContext& c) {
  if (c.session.handle == nullptr) {
    c.reply.Error("ERR This client cannot listen to channels");
    return false;
  }
  if (!c.session.executing) c.session.handle->TakePushes(c.reply.out());
  return true;
}

void AdoptClass(Session& session) {
  if (session.client_class == ClientClass::kReplica) return;
  const bool listens = session.subscriptions != nullptr && session.subscriptions->total() > 0;
  session.client_class = listens ? ClientClass::kPubSub : ClientClass::kNormal;
}

void Listen(CommandContext& c, std::string_view verb, ChannelKind kind) {
  if (!Reachable(c)) return;
  for (const std::string_view name : c.words.subspan(1)) {
    c.node.pubsub().Subscribe(kind, name, c.session);
    Confirm(c, verb, name, kind);
  }
  AdoptClass(c.session);
}

void StopListening(CommandContext& c, std::string_view verb, ChannelKind kind) {
  if (!Reachable(c)) return;
  const auto stop = [&](std::string_view name) {
    c.node.pubsub().Unsubscribe(kind, name, c.session);
    Confirm(c, verb, name, kind);
  };
  if (c.count() > 1) {
    std::ranges::for_each(c.words.subspan(1), stop);
  } else if (c.session.subscriptions == nullptr ||
             NamesOf(*c.session.subscriptions, kind).empty()) {
    Confirm(c, verb, std::nullopt, kind);
  } else {
    std::ranges::for_each(auto(NamesOf(*c.session.subscriptions, kind)), stop);  // a copy
  }
  AdoptClass(c.session);
}

// A script or transaction cannot ask other nodes, so it counts the subscribers that their endpoints have reported.
bool CountsByFeeds(const CommandContext& c) {
  return c.session.executing && ServesEndpoint(c.session);
}

// A single shard is one server, so a publisher on its normal port counts the endpoints' subscribers too.
uint64_t ReceiversElsewhere(CommandContext& c, std::string_view channel) {
  const bool by_feeds =
      CountsByFeeds(c) || (c.options.cluster_single_shard && !ServesEndpoint(c.session));
  return by_feeds ? c.node.pubsub().feeds().Receivers(channel) : RemoteCount(c.session, channel);
}

void Send(CommandContext& c, bool sharded) {
  const uint64_t elsewhere = sharded ? 0 : ReceiversElsewhere(c, c.word(1));
  if (c.node.HoldMessage(c.session, {sharded, c.word(1), c.word(2)})) {
    const uint64_t here = c.node.pubsub().Audience(sharded, c.word(1));
    if (c.node.cluster() == nullptr) c.effect.OnReplicas();
    return c.reply.Integer(static_cast<int64_t>(here + elsewhere));
  }
  const uint64_t receivers = c.node.pubsub().Publish(sharded, c.word(1), c.word(2));
  // In a cluster the bus takes the message to replicas too.
  // But each member of a shard that copies an outside server has that server's messages in its stream.
  ClusterControl* const cluster = c.session.from_primary ? nullptr : c.node.cluster();
  if (cluster != nullptr) {
    cluster->Publish(sharded, c.word(1), c.word(2));
  } else {
    c.effect.OnReplicas();
  }
  c.reply.Integer(static_cast<int64_t>(receivers + elsewhere));
}

// For a client of an endpoint, with those of other nodes.
std::vector<std::string> NamesFor(CommandContext& c, ChannelKind kind) {
  std::vector<std::string> names = c.node.pubsub().Names(kind);
  std::set<std::string> all;
  if (CountsByFeeds(c)) {
    c.node.pubsub().feeds().AddNames(kind, &all);
  } else if (c.session.endpoint.remote_answers != nullptr) {
    all = c.session.endpoint.remote_answers->names;
  } else {
    return names;
  }
  all.insert(names.begin(), names.end());
  return {all.begin(), all.end()};
}

void ReplyNames(CommandContext& c, ChannelKind kind) {
  if (c.count() > 3) return ReplySubcommandError(c);
  const std::vector<std::string> names = NamesFor(c, kind);
  const auto begun = c.reply.BeginDeferred();
  size_t shown = 0;
  for (const std::string& name : names) {
    if (c.count() == 3 && !GlobMatch(c.word(2), name)) continue;
    c.reply.Bulk(name);
    ++shown;
  }
  c.reply.EndArray(begun, shown);
}

void ReplyCounts(CommandContext& c, ChannelKind kind) {
  c.reply.Array((c.count() - 2) * 2);
  for (const std::string_view name : c.words.subspan(2)) {
    c.reply.Bulk(name);
    const uint64_t here = c.node.pubsub().Subscribers(kind, name);
    const uint64_t elsewhere = CountsByFeeds(c) ? c.node.pubsub().feeds().Subscribers(kind, name)
                                                : RemoteCount(c.session, name);
    c.reply.Integer(static_cast<int64_t>(here + elsewhere));
  }
}

}  // namespace

void Subscribe(CommandContext& c) { Listen(c, "subscribe", ChannelKind::kChannel); }
void PSubscribe(CommandContext& c) { Listen(c, "psubscribe", ChannelKind::kPattern); }
void SSubscribe(CommandContext& c) { Listen(c, "ssubscribe", ChannelKind::kShardChannel); }
void Unsubscribe(CommandContext& c) { StopListening(c, "unsubscribe", ChannelKind::kChannel); }
void PUnsubscribe(CommandContext& c) { StopListening(c, "punsubscribe", ChannelKind::kPattern); }
void SUnsubscribe(CommandContext& c) {
  StopListening(c, "sunsubscribe", ChannelKind::kShardChannel);
}

void Publish(CommandContext& c) { Send(c, /*sharded=*/false); }
void SPublish(CommandContext& c) { Send(c, /*sharded=*/true); }

void PubSubChannels(CommandContext& c) { ReplyNames(c, ChannelKind::kChannel); }
void PubSubShardChannels(CommandContext& c) { ReplyNames(c, ChannelKind::kShardChannel); }
void PubSubNumSub(CommandContext& c) { ReplyCounts(c, ChannelKind::kChannel); }
void PubSubShardNumSub(CommandContext& c) { ReplyCounts(c, ChannelKind::kShardChannel); }
void PubSubNumPat(CommandContext& c) {
  const size_t count = !ServesEndpoint(c.session) ? c.node.pubsub().Count(ChannelKind::kPattern)
                                                  : NamesFor(c, ChannelKind::kPattern).size();
  c.reply.Integer(static_cast<int64_t>(count));
}

void PubSubHelp(CommandContext& c) {
  ReplyHelp(c, {
                   "CHANNELS [<pattern>]",
                   "    The channels with subscribers that match <pattern> (default: '*').",
                   "NUMPAT",
                   "    How many patterns have subscribers.",
                   "NUMSUB [<channel> ...]",
                   "    How many subscribers each channel has; those of patterns do not count",
                   "    (default: no channels).",
                   "SHARDCHANNELS [<pattern>]",
                   "    The shard channels with subscribers that match <pattern> (default: '*').",
                   "SHARDNUMSUB [<shardchannel> ...]",
                   "    How many subscribers each shard channel has.",
               });
}

}  // namespace norn::handlers
