#include "net/services/elastic/controller.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "engine/base/cover.h"
#include "engine/base/one_line.h"
#include "engine/base/status.h"
#include "engine/elastic/planner.h"
#include "engine/fiber/spawn.h"
#include "net/cluster/internal_order.h"
#include "net/peer/rpc.h"

namespace norn::net::elastic {
namespace {

constexpr Duration kRoundAtRest = Duration::Seconds(1);
constexpr Duration kRoundAtWork = Duration::Millis(250);
constexpr Duration kReportWaitMax = Duration::Seconds(1);
constexpr Duration kStepWaitMax = Duration::Seconds(2);
constexpr Duration kStatusWaitMax = Duration::Seconds(2);
constexpr Duration kLeasePoll = Duration::Millis(20);
constexpr Duration kProviderWaitMax = Duration::Seconds(2);
constexpr Duration kProviderReadEvery = Duration::Seconds(1);
// An unresponsive provider must not slow every round.
constexpr Duration kProviderRetry = Duration::Seconds(3);
constexpr size_t kRequestsAtOnce = 64;
constexpr size_t kDeedsKept = 10;
// A pause that ends later by this much means that the process was stopped.
constexpr Duration kStallMin = Duration::Seconds(2);
constexpr size_t kOnceHeardMax = size_t{4} * kFleetSizeMax;

std::string_view NameOfProvider(config::ElasticProvider provider) {
  constexpr std::array<std::string_view, 3> kNames = {"none", "local", "kubernetes"};
  return kNames.at(static_cast<size_t>(provider));
}

}  // namespace

void Controller::Run() {
  Instant due = Instant::Past();
  while (!context_.ended) {
    ObserveNodes(/*stalled=*/due == Instant::Past() || context_.Now() - due > kStallMin);
    bool soon = false;
    if (!context_.on() || context_.Controller() != &context_.view().self()) {
      Resign();
    } else if (MayAct()) {
      soon = RunRound();
    } else {
      active_ = false;
      soon = true;
    }
    rounds_.WakeAll();
    due = context_.Now() + (soon ? kRoundAtWork : kRoundAtRest);
    pause_.Wait(due);
  }
}

void Controller::ObserveNodes(bool stalled) {
  const cluster::Topology& view = context_.view();
  if (stalled || !(view.self().hears_quorum || view.health().state().ok))
    in_contact_since_ = context_.Now();
  if (once_heard_.size() > kOnceHeardMax) once_heard_.clear();
  for (const auto& [id, node] : view.nodes()) {
    if (node.told != cluster::NodeDescription{}) once_heard_.insert(id);
  }
}

bool Controller::MayAct() const {
  return !context_.ended && context_.on() && !context_.node.IsShuttingDown() &&
         context_.Controller() == &context_.view().self() &&
         context_.Now() < context_.cluster.started_member()->election().WritableUntil();
}

void Controller::Resign() {
  active_ = false;
  if (standing_.controller_id.empty()) return;
  NORN_COVER("controller_resigns");
  standing_.controller_id.clear();
  timers_ = {};
  logged_reason_.clear();
  read_due_ = Instant::Past();
  resize_error_.clear();
  context_.log().Notice("Elastic: this node is no longer the controller");
}

planning::Goals Controller::GoalsNow() const {
  const config::Options& options = context_.options();
  return {.least = static_cast<uint32_t>(options.elastic_shards.least),
          .most = static_cast<uint32_t>(options.elastic_shards.most),
          .replicas = context_.ReplicasWanted(),
          .nodes_least = static_cast<uint32_t>(options.cluster_founders),
          .grow_memory = static_cast<double>(options.elastic_grow_memory) / 100,
          .grow_busy = static_cast<double>(options.elastic_grow_busy) / 100,
          .shrink_after = Duration::Seconds(options.elastic_shrink_after),
          .replace_after = Duration::Seconds(options.elastic_replace_after),
          .paused = options.elastic_paused,
          .drain = DrainedNames(options)};
}

bool Controller::RunRound() {
  Answers answers = AskAllNodes();
  if (!MayAct()) return true;
  planning::Survey survey{.now = context_.Now(), .goals = GoalsNow()};
  for (const auto& [id, node] : context_.view().nodes())
    survey.nodes.push_back(FactsOf(node, answers));
  if (fleet_ && read_error_.empty()) {
    survey.fleet = {
        .size = fleet_->size, .version = fleet_->version, .refuses = !resize_error_.empty()};
  }
  const planning::Plan plan = planning::MakePlan(survey, timers_);
  to_weigh_ = plan.weigh;
  if (!plan.resize) resize_error_.clear();
  Publish(survey, plan);
  rounds_.WakeAll();
  AskAll(
      context_.executor(), plan.steps.size() + 1,
      [&](size_t i) {
        if (i < plan.steps.size()) return Send(survey, plan.steps[i]);
        if (plan.resize) Resize(*plan.resize);
      },
      kRequestsAtOnce);
  for (const planning::Plan::Forget& forget : plan.forget) Forget(forget);
  return plan.acts() || (plan.state > planning::State::kWaiting && !survey.goals.paused);
}

// ---- the survey ----

Controller::Answers Controller::AskAllNodes() {
  std::vector<std::string> ids;
  for (const auto& [id, node] : context_.view().nodes()) {
    if (node.health == cluster::Health::kUp) ids.push_back(id.str());
  }
  Answers answers;
  AskAll(
      context_.executor(), ids.size() + 1,
      [&](size_t i) {
        if (i == 0) return ReadFleet();
        const std::string& id = ids[i - 1];
        answers.emplace(id, context_.Ask(id, {.weigh = to_weigh_.contains(id)},
                                         context_.Now() + kReportWaitMax));
      },
      kRequestsAtOnce);
  return answers;
}

void Controller::ReadFleet() {
  if (provider_ == nullptr || context_.Now() < read_due_) return;
  const Instant began = context_.Now();
  absl::StatusOr<Fleet> fleet = provider_->Read(began + kProviderWaitMax);
  if (fleet.ok()) {
    fleet_ = *std::move(fleet);
    read_error_.clear();
    read_due_ = began + kProviderReadEvery;
    return;
  }
  const std::string error = OnOneLine(MessageOf(fleet.status()));
  if (read_error_.empty()) context_.log().Warning("Elastic: the provider fails: {}", error);
  read_error_ = error.empty() ? "it gives no reason" : error;
  read_due_ = context_.Now() + kProviderRetry;
}

planning::NodeFacts Controller::FactsOf(const cluster::ClusterNode& node, Answers& answers) const {
  planning::NodeFacts facts{.id = node.id.str(),
                            .name = OnOneLine(ShownNameOf(node)),
                            .primary = node.primary.str(),
                            .slot_count = node.slot_count,
                            .votes = context_.view().voters().IsVoter(node),
                            .witness = node.told.witness,
                            .endpoint_only = node.told.endpoint_only};
  const auto answer = answers.find(facts.id);
  if (node.health == cluster::Health::kFailed) {
    // While this node was partitioned or stopped, that one may have returned and failed again.
    facts.away = context_.Now() - std::max(node.failed_at, in_contact_since_);
    // A primary that was replaced becomes a replica of its successor when it returns.
    const cluster::ClusterNode* const leader = context_.view().PrimaryOfShard(node.shard);
    if (leader != nullptr && !node.owns_slots()) facts.primary = leader->id.str();
    // It was forgotten, and is known again only by the gossip of a node that came back with an old file: there is nothing to wait
    // for. One that this node has never heard may be a member that failed before this node joined.
    const bool was_forgotten =
        node.told == cluster::NodeDescription{} && once_heard_.contains(node.id);
    if (was_forgotten && facts.primary.empty() && !node.owns_slots()) {
      facts.away =
          std::max(*facts.away, Duration::Seconds(context_.options().elastic_replace_after));
    }
  } else if (answer == answers.end()) {
    facts.silence = node.health == cluster::Health::kUp ? "has just joined" : "does not answer";
  } else if (!answer->second.ok()) {
    facts.silence = MessageOf(answer->second.status());
    facts.outdated = absl::IsUnimplemented(answer->second.status());
  } else if (!answer->second->report) {
    facts.silence = "sent no report";
  } else {
    facts.report = std::move(answer->second->report);
    facts.zone = facts.report->zone;
    facts.host = facts.report->host;
  }
  const bool only_forwards =
      facts.endpoint_only && facts.report && facts.report->duty == planning::Duty::kFixed;
  const std::string name = StableNameOf(node);
  const std::optional<NumberedName> parts = ParseNumberedName(name);
  if (!parts || only_forwards || (fleet_ && !fleet_->name.empty() && fleet_->name != parts->set)) {
    return facts;
  }
  facts.number = parts->number;
  if (fleet_ && facts.zone.empty() && fleet_->zones.contains(parts->number)) {
    facts.zone = fleet_->zones.at(parts->number);
  }
  if (fleet_ && facts.host.empty() && fleet_->hosts.contains(parts->number)) {
    facts.host = fleet_->hosts.at(parts->number);
  }
  return facts;
}

// ---- steps ----

void Controller::Send(const planning::Survey& survey, const planning::Step& step) {
  const auto node = std::ranges::find(survey.nodes, step.node, &planning::NodeFacts::id);
  const planning::Request request{
      .kind = planning::Request::Kind::kStep, .ticket = node->report->ticket, .step = step};
  const auto response = context_.Ask(step.node, request, context_.Now() + kStepWaitMax);
  if (!response.ok())
    return NoteFailed(step.text, "it " + std::string(MessageOf(response.status())));
  if (response->verdict != planning::Response::Verdict::kOk) {
    return NoteFailed(step.text, response->text);
  }
  for (const planning::Gift& gift : step.gifts) standing_.slots_moved += gift.slots.count();
  NoteDone(step.text);
}

void Controller::Resize(const planning::Plan::Resize& resize) {
  if (context_.Now() < resize_due_) return;
  const Fleet seen = *fleet_;
  // A provider without capacity for all new nodes may have capacity for some.
  const uint32_t size = std::min(resize.size, seen.size + raise_max_);
  const absl::Status resized = provider_->Resize(seen, size, context_.Now() + kProviderWaitMax);
  read_due_ = Instant::Past();
  const bool halves = !resized.ok() && !absl::IsAborted(resized) && size > seen.size + 1;
  if (!absl::IsAborted(resized)) raise_max_ = halves ? (size - seen.size) / 2 : kFleetSizeMax;
  if (resized.ok() || absl::IsAborted(resized)) resize_error_.clear();
  if (resized.ok()) {
    return NoteDone(size == resize.size ? resize.text
                                        : fmt::format("{}; it grants {}", resize.text, size));
  }
  if (absl::IsAborted(resized)) return;
  resize_error_ = fmt::format("it refuses {} nodes: {}", size, MessageOf(resized));
  if (!halves) resize_due_ = context_.Now() + kProviderRetry;
  NoteFailed(resize.text, MessageOf(resized));
}

// Steps have parked since the survey, so the node may be back.
void Controller::Forget(const planning::Plan::Forget& forget) {
  const cluster::ClusterNode* const node = context_.Find(forget.node);
  if (node == nullptr || node->health != cluster::Health::kFailed || node->owns_slots()) return;
  if (!MayAct() || context_.options().elastic_paused) return;
  NORN_COVER("controller_forgets");
  const std::string error =
      GiveOrder(context_.cluster, ClusterOrder::kForget,
                std::array<std::string_view, 3>{"CLUSTER", "FORGET", forget.node});
  error.empty() ? NoteDone(forget.text) : NoteFailed(forget.text, error);
}

void Controller::NoteDone(const std::string& text) {
  ++standing_.steps;
  standing_.deeds.push_front({context_.Now(), text});
  if (standing_.deeds.size() > kDeedsKept) standing_.deeds.pop_back();
  context_.log().Notice("Elastic: {}", OnOneLine(text));
}

// Most refusals come from a node with a stale view, and the next round fixes them.
void Controller::NoteFailed(const std::string& text, std::string_view why) {
  NORN_COVER("controller_step_fails");
  ++standing_.steps_failed;
  standing_.reason = fmt::format("{} (failed: {})", text, why);
  if (failure_pace_.Due(why, context_.Now())) {
    context_.log().Notice("Elastic: {}", OnOneLine(standing_.reason));
  }
}

// ---- the operator ----

void Controller::Publish(const planning::Survey& survey, const planning::Plan& plan) {
  if (standing_.controller_id.empty())
    context_.log().Notice("Elastic: this node is the controller");
  active_ = true;
  standing_.state = plan.state;
  standing_.reason = plan.reason;
  standing_.figures = plan.figures;
  standing_.goals = survey.goals;
  standing_.controller = ShownNameOf(context_.view().self());
  standing_.controller_id = context_.view().self().id.str();
  standing_.provider = NameOfProvider(context_.options().elastic_provider);
  standing_.provider_size = survey.fleet ? std::optional(survey.fleet->size) : std::nullopt;
  standing_.provider_error = read_error_.empty() ? resize_error_ : read_error_;
  if (plan.state == planning::State::kSteady && !standing_.provider_error.empty()) {
    standing_.state = planning::State::kWaiting;
    standing_.reason = "the provider fails: " + standing_.provider_error;
  }
  // Steps have their own log lines, and a change in the numbers alone is not logged.
  if (plan.acts()) return;
  const std::string line =
      OnOneLine(fmt::format("{}: {}", NameOf(standing_.state), standing_.reason));
  std::string gist = line;
  std::erase_if(gist, [](char c) { return c >= '0' && c <= '9'; });
  if (std::exchange(logged_reason_, gist) != gist) context_.log().Notice("Elastic: {}", line);
}

std::string Controller::Status() {
  const Instant until = context_.Now() + kStatusWaitMax;
  // Voters grant no lease while their table changes, as it does each time that a node gets a role.
  while (!MayAct() && !context_.ended && context_.on() && context_.Now() < until &&
         context_.Controller() == &context_.view().self()) {
    context_.executor().Park(context_.Now() + kLeasePoll);
  }
  while (MayAct() && (!active_ || standing_.goals != GoalsNow()) && context_.Now() < until) {
    pause_.WakeAll();
    rounds_.Wait(until);
  }
  if (active_ && MayAct()) return StatusText(standing_, context_.Now());
  if (!context_.on()) return StatusText("off", "the owner of the lowest slot lacks elastic-shards");
  return StatusText("unknown", "the controller is changing, or does not reach a majority");
}

std::string Controller::Info() const {
  return fmt::format("elastic_controller:{:d}\r\n{}", active_, active_ ? InfoText(standing_) : "");
}

}  // namespace norn::net::elastic
