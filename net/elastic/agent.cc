#include "net/elastic/agent.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/status.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/file_source.h"

namespace norn::net::elastic {
namespace {

using planning::Duty;
using planning::Step;

constexpr Duration kTicketLasts = Duration::Seconds(5);
// The controller asks every member each second.
constexpr Duration kUnaskedFor = Duration::Seconds(3);
constexpr Duration kHelloMax = Duration::Millis(500);
// Clients wait during a failover, so it begins only with a replica that is close behind.
constexpr Duration kCatchUpMax = Duration::Millis(500);
constexpr Duration kCatchUpLook = Duration::Millis(20);
constexpr Duration kPromotionRest = Duration::Seconds(10);
constexpr Duration kMoveRestMin = Duration::Seconds(1);
constexpr Duration kMoveRestMax = Duration::Seconds(60);
constexpr Duration kVoteCheckPeriod = Duration::Millis(50);
// Other voters may lose their roles at the same time, and that takes a moment to be known here.
constexpr Duration kVoteCheckLasts = Duration::Seconds(2);

std::string OrderWith(Cluster& cluster, ClusterOrder order, const std::vector<std::string>& args) {
  return GiveOrder(cluster, order, std::vector<std::string_view>(args.begin(), args.end()));
}

}  // namespace

// ---- duty ----

// The file has one line: the node's id, and "witness", "retired VERSION" or "none".
absl::Status Agent::Load() {
  const absl::StatusOr<std::string> text =
      persist::ReadWhole(ground_.node.env().disk(), DutyPath());
  if (absl::IsNotFound(text.status())) return absl::OkStatus();
  if (!text.ok()) return text.status();
  const std::vector<std::string> words =
      absl::StrSplit(*text, absl::ByAnyChar(" \r\n"), absl::SkipEmpty());
  const bool retired = words.size() == 3 && words[1] == "retired";
  if (!retired && (words.size() != 2 || (words[1] != "witness" && words[1] != "none"))) {
    return absl::InvalidArgumentError(fmt::format(
        "{} is damaged: delete it, and the controller appoints this node again", DutyPath()));
  }
  if (words[0] != ground_.cluster.Keys().id) return absl::OkStatus();
  duty_ = retired ? Duty::kRetired : words[1] == "witness" ? Duty::kWitness : Duty::kNone;
  if (retired) retired_at_ = words[2];
  duty_is_inherited_ = true;
  ApplyDuty();
  return absl::OkStatus();
}

void Agent::ApplyDuty() {
  ground_.cluster.SetDuty({.witness = duty_ == Duty::kWitness, .retired = duty_ == Duty::kRetired});
}

// The duty is in force before the save parks, so the node is still empty then.
std::string Agent::SetDuty(Duty duty, std::string retired_at) {
  const Duty duty_before = std::exchange(duty_, duty);
  std::swap(retired_at_, retired_at);
  duty_is_inherited_ = false;
  ApplyDuty();
  const std::string text = duty == Duty::kRetired   ? "retired " + retired_at_
                           : duty == Duty::kWitness ? "witness"
                                                    : "none";
  const absl::Status saved = cluster::SaveNodesFile(
      ground_.node.env().disk(), {.path = DutyPath(), .temporary_name = DutyPath() + ".tmp"},
      fmt::format("{} {}\n", ground_.view().self().id.view(), text));
  if (saved.ok()) return {};
  duty_ = duty_before;
  retired_at_ = std::move(retired_at);
  ApplyDuty();
  return fmt::format("it cannot save {}: {}", DutyPath(), MessageOf(saved));
}

void Agent::DropDuty() {
  if (duty_ == Duty::kNone) return;
  const std::string why = SetDuty(Duty::kNone);
  if (!why.empty()) ground_.log().Warning("Elastic: this node keeps its duty: {}", why);
}

// Tells whether this node has a vote but no role, and the cluster cannot fail over without that vote.
bool Agent::IsVoteNeeded() const {
  const cluster::Topology& view = ground_.view();
  const cluster::ClusterNode& self = view.self();
  if (!self.is_primary() || self.owns_slots() || duty_ != Duty::kNone || !view.IsVoter(self)) {
    return false;
  }
  const auto others = std::ranges::count_if(view.nodes(), [&](const auto& entry) {
    const cluster::ClusterNode& node = entry.second;
    return &node != &self && node.health == cluster::Health::kUp &&
           (node.told.witness || view.PrimaryOfShard(node.shard) != nullptr);
  });
  return ground_.ReplicasWanted() > 0 && std::cmp_less(others, planning::kVotersMin);
}

void Agent::KeepVoteIfNeeded() {
  SpawnFiber(ground_.executor(), [this, step = steps_done_] {
    Instant until = ground_.Now() + kVoteCheckLasts;
    while (!ground_.ended && ground_.on() && step == steps_done_ && ground_.Now() < until) {
      if (!stepping_ && IsVoteNeeded()) {
        stepping_ = true;
        const std::string why = SetDuty(Duty::kWitness);
        stepping_ = false;
        if (!why.empty())
          return ground_.log().Warning("Elastic: this node loses its vote: {}", why);
        return ground_.log().Notice("Elastic: this node becomes a witness: its vote is needed");
      }
      if (IsMoving()) until = ground_.Now() + kVoteCheckLasts;
      ground_.executor().Park(ground_.Now() + kVoteCheckPeriod);
    }
  });
}

// ---- reports ----

void Agent::Tick() {
  // It may have got a role in a life without the controller.
  const cluster::ClusterNode& self = ground_.view().self();
  if (!stepping_ && (self.owns_slots() || !self.is_primary())) DropDuty();
  gauge_.Tick(IsMoving());
  if (ground_.Now() - reported_at_ > kUnaskedFor) Rejoin();
}

// A node that was forgotten while it was away still knows the others, so nothing else makes it meet them. If it was a primary, it
// does not even learn that it was replaced.
void Agent::Rejoin() {
  const cluster::Topology& view = ground_.view();
  if (view.self().owns_slots() &&
      ground_.Now() < ground_.cluster.member()->election().WritableUntil())
    return;
  std::vector<std::string> others;
  for (const auto& [id, node] : view.nodes()) {
    if (&node != &view.self() && node.health == cluster::Health::kUp) others.push_back(id.str());
  }
  if (others.empty()) return;
  const std::string& other = others[rejoins_++ % others.size()];
  const planning::Request hello{.kind = planning::Request::Kind::kHello,
                                .slots = view.self().slots,
                                .epoch = view.self().config_epoch};
  const auto response = ground_.Ask(other, hello, ground_.Now() + kHelloMax);
  if (!response.ok() || response->verdict != planning::Response::Verdict::kStranger) return;
  const cluster::ClusterNode* const node = ground_.Find(other);
  if (node == nullptr || ground_.ended) return;
  ground_.log().Verbose("Elastic: node {} does not know this node; meeting it again", other);
  ground_.cluster.member().Do(cluster::input::Meet{
      .endpoint = node->endpoint, .now = ground_.Now(), .wall = ground_.node.env().clock().Wall()});
  ground_.cluster.Pump();
}

bool Agent::IsMoving() const {
  const cluster::OwnSlots& slots = ground_.cluster.member()->slots();
  return ground_.view().self().is_primary() &&
         (ground_.cluster.migrations().Busy(SlotSet::All()) || !slots.GivenUp().empty());
}

std::optional<SlotId> Agent::OpenSlot() const {
  const cluster::OwnSlots& slots = ground_.cluster.member()->slots();
  if (!slots.migrating().empty()) return slots.migrating().begin()->first;
  if (!slots.importing().empty()) return slots.importing().begin()->first;
  return std::nullopt;
}

void Agent::DescribeMoves(planning::Report& report) {
  report.moving |= IsMoving();
  if (!ground_.view().self().is_primary()) return;
  report.open_slot = OpenSlot();
  for (const auto& job : ground_.cluster.migrations().exports().all()) {
    const cluster::MigrationRow& row = job->machine.row();
    if (row.ended()) continue;
    report.targets.push_back(row.target.str());
    report.slots_leaving += row.slots.count();
    report.slots_copied += row.slots.count() - job->uncopied.count();
  }
}

// What has failed would fail again at once, and each try costs a copy or makes clients wait.
std::string Agent::Setback() {
  const Instant now = ground_.Now();
  const MigrationTotals before = std::exchange(moves_, ground_.cluster.migrations().totals());
  if (moves_.cancelled != before.cancelled) {
    rests_until_ = now + kMoveRestMax;
    rest_reason_ = "pauses, because an operator has cancelled its slot move";
  } else if (moves_.failed != before.failed) {
    rest_ = std::clamp(rest_ * 2, kMoveRestMin, kMoveRestMax);
    rests_until_ = now + rest_;
    rest_reason_ = fmt::format("pauses after a slot move that failed ({})", moves_.last_error);
  } else if (moves_.done != before.done) {
    rest_ = {};
  }
  const cluster::ClusterNode& self = ground_.view().self();
  if (self.is_primary()) promotion_.reset();
  if (self.is_primary() && now < rests_until_) return rest_reason_;
  // For a moment after its start a node would refuse the clients of slots that it got.
  if (self.is_primary() && !ground_.view().state().ok) return "does not serve clients yet";
  const bool failed = promotion_ && promotion_->from == self.primary && now < promotion_->until;
  return failed ? "pauses after a failover that did not complete" : "";
}

std::string Agent::WriteRefusal() const {
  const NodeCondition& condition = ground_.node.state(0).condition;
  const bool leads = ground_.view().self().owns_slots();
  const std::string subject = leads ? "refuses writes: " : "would refuse writes as a primary: ";
  if (condition.disk_broken) return subject + "its last snapshot failed";
  if (condition.log_broken) return subject + "it cannot write its append-only log";
  if (!leads) return "";
  if (condition.few_replicas) return subject + "it has fewer replicas than min-replicas-to-write";
  if (gauge_.RefusesForMemory()) return subject + "it is at maxmemory";
  if (!ground_.view().state().ok) return subject + "its cluster_state is fail";
  const std::string info = ground_.node.replication().View().info;
  if (info.find("sync_writes_refused:1") == std::string::npos) return "";
  return subject + "see sync_state in its INFO replication";
}

planning::Report Agent::MakeReport(bool weigh) {
  planning::Report report;
  gauge_.Fill(report);  // parks, so all else is of one moment
  const config::Options& options = ground_.options();
  const cluster::RecordedMember& member = ground_.cluster.member();
  const cluster::ClusterNode& self = ground_.view().self();
  const cluster::DataFacts& data = member->data();
  reported_at_ = ground_.Now();
  ticket_ = report.ticket = ground_.node.env().entropy().Next();
  had_keys_ = report.has_keys;
  report.enabled = ground_.on();
  report.zone = options.availability_zone;
  report.host = options.availability_host;
  report.primary = self.primary.str();
  report.slots = self.slots;
  report.duty = options.cluster_witness || options.endpoint_only ? Duty::kFixed : duty_;
  report.retired_at = retired_at_;
  report.restarted = duty_is_inherited_;
  report.manual =
      manual_at_ && reported_at_ - *manual_at_ < Duration::Seconds(options.elastic_shrink_after);
  report.offset = static_cast<uint64_t>(std::max<StreamOffset>(data.offset, 0));
  report.in_step = !self.is_primary() && data.link_up && data.has_data && !data.rebuilds_indexes;
  report.may_lead = !options.cluster_replica_no_failover &&
                    (data.may_join_set || !member->election().known_set().live());
  report.failing_over = member->election().manual_running();
  report.lacks_data = ground_.view().HoldsKeys(self) &&
                      (member->election().holds_back() || member->election().LacksData());
  report.setback = Setback();
  report.write_refusal = WriteRefusal();
  DescribeMoves(report);
  if (weigh && self.owns_slots()) scale_.Fill(report);
  return report;
}

// ---- steps ----

std::string Agent::Do(const std::string& from, uint64_t ticket, const Step& step) {
  if (!ground_.on() || ground_.options().elastic_paused)
    return "the controller is off or paused there";
  const cluster::ClusterNode* const controller = ground_.Controller();
  if (controller == nullptr || controller->id.view() != from) return "it knows another controller";
  if (ticket_ != ticket || ground_.Now() - reported_at_ > kTicketLasts)
    return "the step is outdated";
  if (stepping_ || ground_.node.IsShuttingDown())
    return "it is busy with another step, or stopping";
  ticket_.reset();
  stepping_ = true;
  std::string why = Run(step);
  stepping_ = false;
  if (!why.empty()) return why;
  ++steps_done_;
  if (step.kind == Step::Kind::kLeave || step.kind == Step::Kind::kGive) KeepVoteIfNeeded();
  return {};
}

std::string Agent::WhyNotEmpty() const {
  const cluster::ClusterNode& self = ground_.view().self();
  if (ground_.options().cluster_witness || ground_.options().endpoint_only)
    return "it takes no role";
  const bool empty = self.is_primary() && !self.owns_slots() && !had_keys_ && !IsMoving() &&
                     !OpenSlot() && ground_.view().ReplicasOf(self.id).empty();
  return empty ? "" : "it is not empty";
}

std::string Agent::Run(const Step& step) {
  switch (step.kind) {
    case Step::Kind::kFollow:
      return Follow(step);
    case Step::Kind::kLeave:
      return Leave(step);
    case Step::Kind::kPromote:
      return Promote(step);
    case Step::Kind::kGive:
      return Give(step);
    case Step::Kind::kFree:
      return SetDuty(Duty::kNone);
    case Step::Kind::kWitness:
      if (duty_ == Duty::kRetired) return "it is retired";
      if (std::string why = WhyNotEmpty(); !why.empty()) return why;
      return SetDuty(Duty::kWitness);
    case Step::Kind::kRetire:
      if (duty_ == Duty::kWitness) return "it is a witness";
      if (step.version.empty() || step.version.find_first_of(" \r\n") != std::string::npos) {
        return "the provider's version is malformed";
      }
      if (std::string why = WhyNotEmpty(); !why.empty()) return why;
      return SetDuty(Duty::kRetired, step.version);
  }
  return "the step is not known";
}

std::string Agent::Follow(const Step& step) {
  if (std::string why = WhyNotEmpty(); !why.empty()) return why;
  const cluster::ClusterNode* const primary = ground_.Find(step.primary);
  if (primary == nullptr) return "it does not know that primary yet";
  if (duty_ == Duty::kWitness) {
    if (!primary->owns_slots()) return "it is a witness, and would lose its vote";  // A4
    if (std::string why = SetDuty(Duty::kNone); !why.empty()) return why;
  }
  return OrderWith(ground_.cluster, ClusterOrder::kReplicate,
                   {"CLUSTER", "REPLICATE", step.primary});
}

std::string Agent::Leave(const Step& step) {
  const cluster::Topology& view = ground_.view();
  const cluster::ClusterNode& self = view.self();
  if (self.is_primary() || self.primary.view() != step.primary) return "it follows another primary";
  if (auto why = ground_.cluster.migrations().imports().durability().WhyNotLeave(); !why.empty())
    return why;
  if (ground_.cluster.member()->election().manual_running()) return "it is taking over";
  const cluster::ClusterNode* const primary = view.Find(self.primary);
  if (view.PrimaryOfShard(self.shard) != nullptr || (primary != nullptr && primary->owns_slots())) {
    const auto stays = [&](const cluster::ClusterNode* node) {
      return node != &self && node->health == cluster::Health::kUp;
    };
    const auto others = std::ranges::count_if(view.ReplicasOf(self.primary), stays);
    const bool led = primary != nullptr && primary->owns_slots() && stays(primary) &&
                     ground_.cluster.member()->data().link_up;
    if (!led || others < ground_.ReplicasWanted()) return "its shard cannot spare it";
  }
  return OrderWith(ground_.cluster, ClusterOrder::kReplicate,
                   {"CLUSTER", "REPLICATE", "NO", "ONE"});
}

std::string Agent::Promote(const Step& step) {
  const Instant until = ground_.Now() + kCatchUpMax;
  while (std::cmp_less(ground_.cluster.member()->data().offset, step.offset)) {
    if (ground_.Now() >= until) return "it lags behind its primary";
    ground_.executor().Park(ground_.Now() + kCatchUpLook);
  }
  const cluster::NodeId primary = ground_.view().self().primary;
  if (primary.str() != step.primary || primary.empty()) return "it follows another primary";
  const Duration timeout = Duration::Millis(
      std::min(ground_.options().cluster_manual_failover_timeout, kMoveRestMax.millis()));
  promotion_ = {primary, ground_.Now() + timeout + kPromotionRest};
  return OrderWith(ground_.cluster, ClusterOrder::kFailover, {"CLUSTER", "FAILOVER"});
}

std::string Agent::Give(const Step& step) {
  if (IsMoving()) return "its slots are moving already";
  std::vector<std::string> args = {"CLUSTER", "MIGRATESLOTS"};
  for (const planning::Gift& gift : step.gifts) {
    args.emplace_back("SLOTSRANGE");
    for (const SlotRange& range : gift.slots.Ranges()) {
      args.push_back(std::to_string(range.first.value));
      args.push_back(std::to_string(range.last.value));
    }
    args.insert(args.end(), {"NODE", gift.target});
  }
  return OrderWith(ground_.cluster, ClusterOrder::kMigrateSlots, args);
}

}  // namespace norn::net::elastic
