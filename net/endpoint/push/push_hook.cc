#include "net/endpoint/push/push_hook.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/families/connection/connection_handlers.h"
#include "engine/families/pubsub/pubsub_handlers.h"
#include "engine/session/endpoint_ids.h"
#include "net/endpoint/client.h"

namespace norn::net::endpoint {
namespace {

enum class PushCommand : uint8_t {
  kNone,
  kListens,  // SUBSCRIBE, UNSUBSCRIBE and their kin
  kTracks,
  kPublishes,
  kListsNames,
  kListsPatterns,
  kCounts,
  kPings,
};

PushCommand PushCommandOf(const CommandSpec& spec) {
  const auto handler = spec.handler;
  if (handler == handlers::ClientTrackingOnOff) return PushCommand::kTracks;
  if (handler == handlers::Ping) return PushCommand::kPings;
  if (!spec.Has(kPubSub)) return PushCommand::kNone;
  if (spec.ChangesSubscriptions()) return PushCommand::kListens;
  if (handler == handlers::Publish) return PushCommand::kPublishes;
  if (handler == handlers::PubSubNumPat) return PushCommand::kListsPatterns;
  if (handler == handlers::PubSubChannels || handler == handlers::PubSubShardChannels) {
    return PushCommand::kListsNames;
  }
  if (handler == handlers::PubSubNumSub || handler == handlers::PubSubShardNumSub) {
    return PushCommand::kCounts;
  }
  return PushCommand::kNone;
}

// Returns the id behind REDIRECT; 0 if there is none. The handler says what is wrong with the args.
uint64_t RedirectIdIn(std::span<const std::string_view> args) {
  for (size_t at = 3; at + 1 < args.size(); ++at) {
    if (WordIs(args[at], "redirect")) return ParseUint64(args[at + 1]).value_or(0);
    if (WordIs(args[at], "prefix")) ++at;
  }
  return 0;
}

// The client may know the command by another name (rename-command).
std::vector<std::string_view> WithTableName(const Request& request) {
  std::vector<std::string_view> args(request.args().begin(), request.args().end());
  args[0] = request.spec().parent->name;
  return args;
}

}  // namespace

Claim PushHook::Claims(Request& request) {
  const PushCommand command = PushCommandOf(request.spec());
  const Session& session = request.session();
  if (command == PushCommand::kListens || command == PushCommand::kTracks) return Claim::kAlone;
  if (command == PushCommand::kNone || session.transaction.open) return Claim::kNone;
  if (command == PushCommand::kPublishes) return Claim::kPublishes;
  return command != PushCommand::kPings || session.tracking != nullptr ? Claim::kAlone
                                                                       : Claim::kNone;
}

void PushHook::Run(Request& request) {
  if (request.session().transaction.open) {
    // The transaction may run on another node, where the client has no connection.
    return request.Refuse(fmt::format("ERR '{}' is not allowed inside a transaction at an endpoint",
                                      request.spec().full_name));
  }
  switch (PushCommandOf(request.spec())) {
    case PushCommand::kListens:
      return Listen(request);
    case PushCommand::kTracks:
      return Track(request);
    case PushCommand::kListsNames:
      return RunWith(request, AskNames(WithTableName(request)));
    case PushCommand::kListsPatterns:
      return RunWith(request, AskNames(std::array<std::string_view, 1>{"PUBSUB._PATTERNS"}));
    case PushCommand::kCounts: {
      // Each channel once, or its counts would be added twice.
      std::vector<std::string_view> args = WithTableName(request);
      std::sort(args.begin() + 2, args.end());
      args.erase(std::unique(args.begin() + 2, args.end()), args.end());
      return RunWith(request, AskCounts(args));
    }
    case PushCommand::kPings:
      return Ping(request);
    case PushCommand::kPublishes:
    case PushCommand::kNone:
      break;
  }
  CHECK_MSG(false, "a command that was not claimed");
}

// The invalidations of a client's own writes leave with their replies, so it never reads an older value from its cache.
void PushHook::AfterWrites(const Session& session, std::span<const NodeId> nodes) {
  const ClientTracking* const tracking = session.tracking.get();
  if (tracking == nullptr || tracking->no_loop || tracking->redirect.value != 0) return;
  feeds_.Settle([nodes](const NodeId& node) { return std::ranges::count(nodes, node) > 0; });
}

void PushHook::RunWith(Request& request, RemoteAnswers remote_answers) {
  Session& session = request.session();
  session.endpoint.remote_answers = std::make_shared<RemoteAnswers>(std::move(remote_answers));
  request.RunHere();
  if (std::exchange(session.endpoint.wants_changed, false)) feeds_.Settle();
  session.endpoint.remote_answers.reset();
}

// Subscribers are counted first: one may unsubscribe as soon as it has the message.
void PushHook::CountReceivers(Session& session, std::span<const std::string_view> channels) {
  const std::set<std::string_view> distinct(channels.begin(), channels.end());
  std::vector<std::string_view> question = {"PUBSUB._COUNT"};
  question.insert(question.end(), distinct.begin(), distinct.end());
  session.endpoint.remote_answers = std::make_shared<RemoteAnswers>(AskCounts(question));
}

// Consecutive commands share the wait for the other nodes.
void PushHook::Listen(Request& request) {
  Session& session = request.session();
  const auto subscriptions = [&] {
    return session.subscriptions == nullptr ? 0 : session.subscriptions->total();
  };
  const size_t before = subscriptions();
  do {
    request.RunHere();
  } while (request.TakeNextAlike());
  if (!std::exchange(session.endpoint.wants_changed, false)) return;
  subscriptions() > before ? feeds_.SettleSubscriber(session.id) : feeds_.Settle();
}

void PushHook::Track(Request& request) {
  const Session& session = request.session();
  RemoteAnswers remote_answers;
  remote_answers.begins_tracking = session.tracking == nullptr;
  remote_answers.reads_at_replicas = Client::Of(session)->reads_at_replicas();
  const uint64_t target = RedirectIdIn(request.args());
  if (TagOfId(target) != 0) {
    const std::string id = std::to_string(target);
    const std::array<std::string_view, 3> question = {"PUBSUB._RELAY", "FIND", id};
    const auto has_tag = [target](const NodeId& node) {
      return TagOfNode(node.view()) == TagOfId(target);
    };
    for (const FeedHub::Answer& answer : feeds_.Ask(question, has_tag)) {
      const std::optional<uint64_t> executor = ParseUint64(answer.reply.text);
      if (executor) remote_answers.redirect = {answer.node.str(), static_cast<uint32_t>(*executor)};
    }
  }
  RunWith(request, std::move(remote_answers));
}

// As on one server, a client that has the reply has heard of every change that was there before.
void PushHook::Ping(Request& request) {
  Session& session = request.session();
  if (session.reply_mode == ReplyMode::kOn) {
    feeds_.Settle();
    session.handle->TakePushes(request.reply().out());
  }
  request.RunHere();
}

// Each node replies channels and counts in turn.
RemoteAnswers PushHook::AskCounts(std::span<const std::string_view> args) {
  RemoteAnswers remote_answers;
  for (FeedHub::Answer& answer : feeds_.Ask(args)) {
    std::vector<Reply>& parts = answer.reply.elements;
    for (size_t at = 0; at + 1 < parts.size(); at += 2) {
      remote_answers.counts[std::move(parts[at].text)] +=
          ParseUint64(parts[at + 1].text).value_or(0);
    }
  }
  return remote_answers;
}

RemoteAnswers PushHook::AskNames(std::span<const std::string_view> args) {
  RemoteAnswers remote_answers;
  for (FeedHub::Answer& answer : feeds_.Ask(args)) {
    for (Reply& name : answer.reply.elements) remote_answers.names.insert(std::move(name.text));
  }
  return remote_answers;
}

}  // namespace norn::net::endpoint
