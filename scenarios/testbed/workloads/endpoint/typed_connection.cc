#include "scenarios/testbed/workloads/endpoint/typed_connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace norn::scenarios::workloads {
namespace {

constexpr int kTypedAttemptsMax = 4;
constexpr Duration kTypedRetryPause = Duration::Millis(10);
// A route for AskNode, beside those of the tags.
constexpr SlotId kNodeRoute{kScriptTags};

bool IsRedirect(const Reply& reply) {
  const std::string_view code = reply.IsError() ? ErrorCode(reply.text) : "";
  return code == "MOVED" || code == "ASK" || code == "REDIRECT" || code == "UNBLOCKED";
}

bool IsKilledScript(const Reply& reply) {
  return std::ranges::any_of(reply.elements, IsKilledScript) ||
         (reply.IsError() && reply.text.find("Script killed") != std::string::npos);
}

}  // namespace

bool Process::Runs(const Site& site) const {
  const ServerHost& host = site.host(node);
  return host.deaths() == deaths && host.node()->state() != sim::NodeState::kDown;
}

RequestOutcome OutcomeWithRedirects(std::span<const Reply> replies) {
  if (std::ranges::any_of(replies, IsRedirect) && replies.back().IsError())
    return RequestOutcome::kNotRun;
  return IsKilledScript(replies.back()) ? RequestOutcome::kUnknown : OutcomeOfRequest(replies);
}

TypedConnection::TypedConnection(Site& site, const Door& door, RouterSettings settings,
                                 int64_t database)
    : site_(site),
      door_(door),
      database_(database),
      router_(WithDoor(std::move(settings)), site.world(), Prng(0)) {}

std::string TypedConnection::AddressOf(size_t node) const {
  return fmt::format("{}:{}", site_.host(node).node()->ip(), door_.port);
}

RouterSettings TypedConnection::WithDoor(RouterSettings settings) {
  settings.draw_node = [this] {
    return AddressOf(door_.nodes[site_.prng().Below(door_.nodes.size())]);
  };
  return settings;
}

TypedAnswer TypedConnection::Attempt(size_t tag, const Commands& commands, size_t lead_commands) {
  const SlotId route{static_cast<uint16_t>(tag)};
  if (router_.map().Find(route) == nullptr)
    router_.Prefer(route, AddressOf(door_.nodes[site_.prng().Below(door_.nodes.size())]));
  // The number of the pipeline stands for its keys, so that only its own next attempt follows an ASK.
  RouterAttempt attempt =
      router_.Try(site_.env(), route, {std::to_string(pipelines_)}, commands, database_);
  TypedAnswer answer{{.node = NodeAtAddress(site_, attempt.node).value_or(0),
                      .sent = attempt.sent,
                      .replies = std::move(attempt.replies)}};
  const Process now{answer.node, site_.host(answer.node).deaths()};
  const auto peer = peers_.extract(attempt.node);
  if (!answer.sent) return answer;
  if (!answer.answered()) {
    answer.outcome = RequestOutcome::kUnknown;
    const Process receiver = peer ? peer.mapped() : now;
    if (receiver.Runs(site_)) answer.receiver = receiver;
    return answer;
  }
  peers_[attempt.node] = now;
  site_.CountCommand();
  const std::span<const Reply> lead = std::span(answer.replies).first(lead_commands);
  answer.outcome = OutcomeWithRedirects(lead);
  answer.may_be_partial =
      answer.outcome == RequestOutcome::kUnknown && ErrorCode(lead.back().text) != "UNCOMMITTED";
  return answer;
}

TypedAnswer TypedConnection::Ask(size_t tag, const Commands& commands, size_t lead_commands) {
  ++pipelines_;
  for (int attempts = 1;; ++attempts) {
    TypedAnswer answer = Attempt(tag, commands, lead_commands);
    if (answer.outcome != RequestOutcome::kNotRun || attempts == kTypedAttemptsMax) return answer;
    if (std::ranges::none_of(answer.replies, IsRedirect)) site_.Sleep(kTypedRetryPause);
  }
}

std::vector<Reply> TypedConnection::AskNode(size_t node, const Commands& commands) {
  router_.Prefer(kNodeRoute, AddressOf(node));
  router_.ForgetAsk(kNodeRoute);
  return router_.Try(site_.env(), kNodeRoute, {}, commands, database_).replies;
}

}  // namespace norn::scenarios::workloads
