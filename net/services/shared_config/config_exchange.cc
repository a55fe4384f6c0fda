#include "net/services/shared_config/config_exchange.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/config/node_timeout.h"
#include "engine/exec/partition/script_home.h"
#include "net/peer/rpc.h"
#include "net/services/shared_config/needed_tombstones.h"

namespace norn::net {
namespace {

// Its arguments stay below the lowest proto-max-bulk-len.
constexpr RpcMethod<shared_config::Response> kShareMethod = {
    "NODESHARE", shared_config::DecodeResponse, size_t{512} << 10};
constexpr Duration kShareRetryPause = Duration::Millis(50);
// How long a responder waits for its disk, its libraries or a third node.
constexpr Duration kShareSideWait = Duration::Seconds(2);
constexpr Duration kSharePassOnWait = Duration::Seconds(1);

// Returns the error that ConfigExchange::Ask promises for a failed request.
absl::Status ShareFailure(const absl::Status& failure, bool is_norn) {
  switch (PeerErrorOf(failure)) {
    case PeerError::kTooOld:
      return absl::UnimplementedError("is too old to share users and settings");
    case PeerError::kUnknownSender:
      return absl::UnavailableError("does not know this node");
    case PeerError::kDenied:
    case PeerError::kRefused:
      return is_norn ? absl::PermissionDeniedError(failure.message())
                     : absl::UnimplementedError("is not a norn node");
    case PeerError::kUnreachable:
    case PeerError::kBusy:
      break;
  }
  return absl::UnavailableError(failure.message());
}

shared_config::Response ShareRefusal(std::string_view why) {
  return {.verdict = shared_config::Response::Verdict::kRefused, .why = std::string(why)};
}

}  // namespace

// ---- the view ----

const cluster::ClusterNode* ConfigExchange::Find(std::string_view node) const {
  const std::optional<cluster::NodeId> id = cluster::NodeId::Parse(node);
  return id ? view().Find(*id) : nullptr;
}

bool ConfigExchange::IsUp(std::string_view node) const {
  const cluster::ClusterNode* const found = Find(node);
  return found != nullptr && IsUp(*found);
}

std::vector<std::string> ConfigExchange::NodesUp() const {
  std::vector<std::string> up;
  for (const auto& [id, node] : view().nodes()) {
    if (IsUp(node)) up.push_back(id.str());
  }
  std::ranges::sort(up);
  return up;
}

uint32_t ConfigExchange::VotesOf(const std::string& node) const {
  const cluster::ClusterNode* const found = Find(node);
  return found == nullptr ? 0 : view().voters().VotesOf(*found);
}

Duration ConfigExchange::patience() const {
  const Duration timeout = config::LongNodeTimeout(node_.state(0).options());
  return std::min(timeout, Duration::Seconds(60)) + Duration::Seconds(5);
}

void ConfigExchange::DropChangesAtJoin() {
  const bool alone = view().nodes().size() == 1;
  const bool joins = std::exchange(was_alone_, alone) && !alone;
  if (!joins || view().self().owns_slots()) return;
  store_.turn().End();  // of a change that is under way
  if (store_.empty()) return;
  node_.state(0).log.Warning(
      "This node has joined a cluster without slots of its own: the users and settings that its "
      "endpoint took before are no longer shared.");
  store_.Forget(self());
}

// ---- asking ----

ConfigExchange::Outcome ConfigExchange::Send(const std::string& node,
                                             shared_config::Request request, Instant deadline) {
  request.digest = store_.digest();
  request.finished = finished_;
  if (node == self()) return Respond(node, request);
  const cluster::ClusterNode* const peer = Find(node);
  if (peer == nullptr) return absl::UnavailableError("is not a member");
  const bool is_norn = peer->told.norn_level > 0;
  Outcome outcome = CallPeer(pool_, node, kShareMethod, shared_config::Encode(request), deadline);
  return outcome.ok() ? std::move(outcome) : ShareFailure(outcome.status(), is_norn);
}

ConfigExchange::Outcome ConfigExchange::SendWhole(const std::string& node,
                                                  shared_config::Request request,
                                                  shared_config::Request::Part part,
                                                  Instant deadline) {
  ++states_sent_;
  request.part = part;
  request.state = store_.state();
  return Send(node, std::move(request), deadline);
}

ConfigExchange::Outcome ConfigExchange::Ask(const std::string& node,
                                            const shared_config::Request& request,
                                            Instant deadline) {
  DropChangesAtJoin();
  const auto differs = [](const Outcome& outcome) {
    return outcome.ok() && outcome->verdict == shared_config::Response::Verdict::kDiffers;
  };
  Outcome outcome = Send(node, request, deadline);
  if (differs(outcome))
    outcome = SendWhole(node, request, shared_config::Request::Part::kWhole, deadline);
  if (differs(outcome)) return absl::UnavailableError("cannot send its state to this node");
  return outcome;
}

ConfigExchange::Outcome ConfigExchange::AskUntil(const std::string& node,
                                                 const shared_config::Request& request,
                                                 Instant deadline) {
  while (true) {
    Outcome outcome = Ask(node, request, deadline);
    const Instant again = Now() + kShareRetryPause;
    if (!absl::IsUnavailable(outcome.status()) || !IsUp(node) || again >= deadline) return outcome;
    node_.env().executor().Park(again);
  }
}

ConfigExchange::Outcomes ConfigExchange::AskAll(const std::vector<std::string>& nodes,
                                                const shared_config::Request& request,
                                                Instant deadline) {
  Outcomes outcomes;
  net::AskAll(node_.env().executor(), nodes.size(), [&](size_t i) {
    Outcome outcome = AskUntil(nodes[i], request, deadline);
    if (outcome.ok() || IsUp(nodes[i])) outcomes.emplace(nodes[i], std::move(outcome));
  });
  return outcomes;
}

absl::Status ConfigExchange::Command(const std::string& node, const PeerCommand& command,
                                     Instant deadline) {
  const auto replies = pool_.Ask({.node = node}, {&command, 1}, deadline);
  if (!replies.ok()) return replies.status();
  return replies->front().IsError() ? RefusalOfPeer(replies->front().text) : absl::OkStatus();
}

// ---- responding ----

shared_config::Response ConfigExchange::Respond(const std::string& sender,
                                                const shared_config::Request& request) {
  CHECK(Find(sender) != nullptr);  // X1
  shared_config::Response response = Judge(sender, request);
  response.sees_up = IsUp(sender);
  response.clock = store_.turn().clock();
  response.run = node_.run_id();
  return response;
}

shared_config::Response ConfigExchange::Judge(const std::string& sender,
                                              const shared_config::Request& request) {
  using Step = shared_config::Request::Step;
  using Verdict = shared_config::Response::Verdict;
  if (request.step == Step::kCache) return Cache(request);
  if (request.step == Step::kCheck) {
    const bool secret = !cluster_.peers().Keys().secrets.empty();
    const absl::Status works = store_.applier().Check(request.state, secret);
    if (!works.ok()) return ShareRefusal(MessageOf(works));
    return {.names = NeededTombstones(node_, store_.state(), request.state)};
  }
  if (request.step == Step::kPromise) {
    if (!IsUp(store_.turn().holder(Now()))) store_.turn().End();
    if (!store_.Promise(sender, request.version, patience())) return {.verdict = Verdict::kTaken};
  }
  shared_config::Response response = Level(sender, request);
  if (response.verdict != Verdict::kDone || request.step == Step::kCompare) return response;
  if (request.step == Step::kCommit && sender != self()) PassOn(request);
  const Instant deadline = Now() + kShareSideWait;
  response.stored = store_.AwaitStored(deadline);
  const ExecutorState& here = node_.state(0);
  if (request.step == Step::kPromise) {
    if (here.condition.replica) return response;
    for (const auto& [name, library] : here.scripts->libraries().libraries()) {
      response.names.push_back(name);
    }
    return response;
  }
  response.stored &= store_.turn().Kept(request.version);
  const bool is_spare = view().self().is_primary() && !view().self().owns_slots();
  const bool has_libraries = store_.AwaitLibraries(request.version, deadline);
  // A spare node runs no function. If it refuses writes now, it loads the libraries once it takes them.
  if (!has_libraries && is_spare) return response;
  response.why = store_.applier().ProblemOf(request.version);
  if (response.why.empty() && !has_libraries) response.why = "its libraries lag behind";
  if (!response.why.empty()) response.verdict = Verdict::kRefused;
  return response;
}

shared_config::Response ConfigExchange::Level(const std::string& sender,
                                              const shared_config::Request& request) {
  using Part = shared_config::Request::Part;
  store_.Merge(request.state);
  const bool has_its_changes = request.step == shared_config::Request::Step::kCommit ||
                               request.part != Part::kDelta || store_.digest() == request.digest;
  if (has_its_changes) store_.turn().Finish(sender, request.finished);
  if (store_.digest() != request.digest && request.part != Part::kReturned) {
    const bool returned = request.part == Part::kWhole &&
                          SendWhole(sender, {}, Part::kReturned, Now() + patience()).ok();
    if (!returned) return {.verdict = shared_config::Response::Verdict::kDiffers};
  }
  if (store_.AwaitSettings(Now() + patience())) return {};  // X2
  return ShareRefusal("it is busy with a long command");
}

void ConfigExchange::PassOn(const shared_config::Request& commit) {
  std::vector<std::string> others = NodesUp();
  std::erase_if(others, [&](const std::string& node) {
    return node == self() || std::ranges::find(commit.told, node) != commit.told.end();
  });
  AskAll(others, {.state = commit.state}, Now() + kSharePassOnWait);
}

shared_config::Response ConfigExchange::Cache(const shared_config::Request& request) {
  // A flush that is still to be applied would take them along.
  store_.AwaitSettings(Now() + kShareSideWait);
  ScriptHome& scripts = *node_.state(0).scripts;
  for (const std::string& body : request.scripts) {
    if (request.version < store_.state().table(shared_config::Kind::kScript).floor)
      break;  // flushed since
    const bool loaded =
        store_.state().Find(shared_config::Kind::kScript, View(ShaOf(body))) != nullptr;
    const absl::Status kept =
        (loaded ? scripts.LoadScript(body) : scripts.FindOrKeep(body)).status();
    if (!kept.ok()) return ShareRefusal(MessageOf(kept));
  }
  return {};
}

}  // namespace norn::net
