#include "scenarios/testbed/clients/router.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

namespace norn::scenarios {
namespace {

constexpr Duration kPauseMin = Duration::Millis(5);
constexpr Duration kPauseMax = Duration::Millis(50);
constexpr Duration kRefreshTimeout = Duration::Millis(300);
// After as many redirects in a row a client waits: nodes that disagree send it in circles.
constexpr int kRedirectsMax = 5;

// Of the data or the command: it is the same a moment later. Modules say so in words of their own, nodes by few codes.
bool IsOfData(std::string_view error) {
  constexpr std::string_view kCodesOfNodes[] = {
      "ASK ",        "BUSY ",     "CLUSTERDOWN ", "EXECABORT ", "IOERR ",      "LOADING ",
      "MASTERDOWN ", "MISCONF ",  "MOVED ",       "NOAUTH ",    "NOREPLICAS ", "OOM ",
      "READONLY ",   "REDIRECT ", "TRYAGAIN ",    "UNBLOCKED "};
  return !error.empty() && std::ranges::none_of(kCodesOfNodes, [&](std::string_view code) {
    return error.starts_with(code);
  });
}

// Returns the address of "-REDIRECT ip:port", which a replica replies after CLIENT CAPA redirect.
std::optional<std::string> PrimaryNamedBy(std::string_view error) {
  constexpr std::string_view kCode = "REDIRECT ";
  if (!error.starts_with(kCode)) return std::nullopt;
  return std::string(error.substr(kCode.size()));
}

}  // namespace

std::string ErrorOf(const std::vector<net::Reply>& replies) {
  for (const net::Reply& reply : replies) {
    if (reply.IsError()) return reply.text;
  }
  return "";
}

Router::Router(RouterSettings settings, sim::World& world, Prng prng)
    : settings_(std::move(settings)), world_(world), prng_(prng) {}

void Router::Pause(env::Env& env) {
  const Duration span = Duration::Nanos(prng_.Between(kPauseMin.ns, kPauseMax.ns));
  env.executor().Park(env.clock().Now() + span);
}

std::string Router::AnyNode() {
  if (settings_.draw_node) return settings_.draw_node();
  return settings_.nodes[prng_.Below(settings_.nodes.size())];
}

void Router::Refresh(env::Env& env) {
  Wire* const wire = Reach(env, {AnyNode()});
  if (wire == nullptr) return;
  const Duration timeout = std::max(kRefreshTimeout, world_.fabric().options().link.latency * 3);
  const auto replies = wire->Call(env, {{"CLUSTER", "SLOTS"}}, timeout);
  if (!replies) {
    ++counts_.connections_lost;
    return;
  }
  ++counts_.commands;
  if (map_.Learn(replies->front())) stale_ = map_.ranges().empty();
}

Router::Target Router::Choose(SlotId slot, bool may_be_replica) {
  const SlotMap::Range* const range = map_.Find(slot);
  if (range == nullptr) return {AnyNode()};
  if (!may_be_replica || range->replicas.empty()) return {range->primary};
  return {range->replicas[prng_.Below(range->replicas.size())], true};
}

// Null: it cannot be had.
Wire* Router::Reach(env::Env& env, const Target& target) {
  std::unique_ptr<Wire>& wire = wires_[target.address];
  if (wire == nullptr) wire = std::make_unique<Wire>(target.address, settings_.profile);
  if (!wire->connected()) {
    if (!wire->Connect(env, settings_.timeout)) return nullptr;
    ++counts_.connections;
    if (!settings_.login.empty() && !wire->Call(env, {settings_.login}, settings_.timeout)) {
      return nullptr;
    }
    if (!wire->Greet(env, settings_.timeout)) return nullptr;
  }
  if (!wire->Select(env, target.database, settings_.timeout)) return nullptr;
  if (wire->readonly == target.replica) return wire.get();
  const auto said =
      wire->Call(env, {{target.replica ? "READONLY" : "READWRITE"}}, settings_.timeout);
  if (!said) {
    ++counts_.connections_lost;
    return nullptr;
  }
  wire->readonly = target.replica;
  return wire.get();
}

Answer Router::Ask(env::Env& env, SlotId slot, const std::vector<Words>& commands,
                   bool may_be_replica, Errors errors) {
  errors_ = errors;
  const Instant patient_until = world_.now() + settings_.patience;
  Answer answer;
  answer.outcome = Outcome::kRefused;
  int redirects = 0;
  if (stale_) Refresh(env);
  Target target = Choose(slot, may_be_replica);
  for (;;) {
    const Turn turn = AskOnce(env, commands, target, answer);
    if (turn == Turn::kDone) return answer;
    ++counts_.refusals;
    const bool late = world_.now() >= std::min(patient_until, settings_.give_up_at);
    if (late) return answer;
    if (turn == Turn::kAgain && ++redirects <= kRedirectsMax) continue;
    redirects = 0;
    Pause(env);
    Refresh(env);
    target = Choose(slot, may_be_replica);
  }
}

RouterAttempt Router::Send(env::Env& env, const Target& target, std::vector<Words> commands,
                           int64_t* sent_ns) {
  RouterAttempt attempt{.node = target.address};
  waiting_ = true;
  if (Wire* const wire = Reach(env, target)) {
    if (target.asking) commands.insert(commands.begin(), {"ASKING"});
    attempt.sent = true;
    *sent_ns = world_.now().ns;
    attempt.replies = wire->Call(env, commands, settings_.timeout).value_or(attempt.replies);
  }
  waiting_ = false;
  counts_.commands += attempt.replies.size();
  if (attempt.sent && attempt.replies.empty()) ++counts_.connections_lost;
  if (target.asking && !attempt.replies.empty()) attempt.replies.erase(attempt.replies.begin());
  return attempt;
}

RouterAttempt Router::Try(env::Env& env, SlotId slot, const std::set<std::string>& keys,
                          const std::vector<Words>& commands, int64_t database) {
  const auto asked = asked_.extract(slot);
  const bool follows = asked && asked.mapped().keys == keys;
  Target target = follows ? Target{asked.mapped().address, false, true} : Choose(slot, false);
  target.database = database;
  int64_t sent_ns = 0;
  RouterAttempt attempt = Send(env, target, commands, &sent_ns);
  const std::string error = ErrorOf(attempt.replies);
  if (const std::optional<Redirect> redirect = Redirect::Parse(error)) {
    if (redirect->ask) asked_[slot] = {redirect->address, keys};
    if (!redirect->ask) map_.Moved(slot, redirect->address);
  } else if (const std::optional<std::string> primary = PrimaryNamedBy(error)) {
    map_.Moved(slot, *primary);
  } else if (attempt.replies.empty() || error.starts_with("UNCOMMITTED ") ||
             !(error.empty() || IsOfData(error))) {
    map_.Moved(slot, AnyNode());
  }
  return attempt;
}

Router::Turn Router::AskOnce(env::Env& env, const std::vector<Words>& commands, Target& target,
                             Answer& answer) {
  std::vector<Words> all = commands;
  if (commands.size() > 1) {
    all.insert(all.begin(), {"MULTI"});
    all.push_back({"EXEC"});
  }
  RouterAttempt attempt = Send(env, target, std::move(all), &answer.invoke_ns);
  std::vector<net::Reply>& replies = attempt.replies;
  stale_ |= replies.empty();
  if (!attempt.sent) {
    answer.refusal = "not to be reached";
    return Turn::kLater;
  }
  answer.node = target.address;
  answer.of_replica = target.replica;
  if (replies.empty()) {
    answer.outcome = Outcome::kUnknown;
    return Turn::kDone;
  }
  const std::string error = ErrorOf(replies);
  if (error.starts_with("UNCOMMITTED ")) {
    if (settings_.refused) settings_.refused(target.address, error);
    stale_ = true;
    answer.outcome = Outcome::kUnknown;
    return Turn::kDone;
  }
  const bool answers = errors_ == Errors::kAnswer && IsOfData(error);
  if (!error.empty() && !answers) return Judge(error, target, answer);
  answer.outcome = Outcome::kAcked;
  answer.complete_ns = world_.now().ns;
  answer.replies = commands.size() > 1 ? std::move(replies.back().elements) : std::move(replies);
  return Turn::kDone;
}

Router::Turn Router::Judge(const std::string& error, Target& target, Answer& answer) {
  answer.refusal = error;
  if (const std::optional<std::string> primary = PrimaryNamedBy(error)) {
    ++counts_.redirects;
    target = {*primary};
    stale_ = true;
    return Turn::kAgain;
  }
  const std::optional<Redirect> redirect = Redirect::Parse(error);
  if (!redirect) {
    if (settings_.refused) settings_.refused(target.address, error);
    return Turn::kLater;
  }
  ++counts_.redirects;
  target = {redirect->address, false, redirect->ask};
  if (!redirect->ask) {
    map_.Moved(redirect->slot, redirect->address);
    stale_ = true;
  }
  return Turn::kAgain;
}

Answer Router::AskAgain(env::Env& env, const std::string& node, const Words& command,
                        Duration timeout) {
  Answer answer;
  const auto wire = wires_.find(node);
  if (wire == wires_.end() || !wire->second->connected()) return answer;
  answer.node = node;
  answer.invoke_ns = world_.now().ns;
  auto replies = wire->second->Call(env, {command}, timeout);
  if (!replies) {
    ++counts_.connections_lost;
    return answer;
  }
  ++counts_.commands;
  answer.complete_ns = world_.now().ns;
  answer.outcome = replies->front().IsError() ? Outcome::kRefused : Outcome::kAcked;
  answer.refusal = ErrorOf(*replies);
  answer.replies = std::move(*replies);
  return answer;
}

}  // namespace norn::scenarios
