#include "net/services/elastic/agent.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/status.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/cluster/flight/recorded_member.h"
#include "engine/fiber/spawn.h"
#include "net/cluster/internal_order.h"
#include "net/migration/slot_migration.h"

namespace norn::net::elastic {
namespace {

using planning::Duty;
using planning::Step;

constexpr Duration kTicketLasts = Duration::Seconds(5);
// The controller asks every member each second.
constexpr Duration kUnaskedFor = Duration::Seconds(3);
constexpr Duration kHelloMax = Duration::Millis(500);
// Clients wait during a failover, so it begins only with a replica that has little lag.
constexpr Duration kCatchUpMax = Duration::Millis(500);
constexpr Duration kCatchUpLook = Duration::Millis(20);
constexpr Duration kReleaseAskMax = Duration::Seconds(1);
constexpr Duration kPromotionRest = Duration::Seconds(10);
constexpr Duration kMoveRestMin = Duration::Seconds(1);
constexpr Duration kMoveRestMax = Duration::Seconds(60);
constexpr Duration kVoteCheckPeriod = Duration::Millis(50);
// Other voters may lose their roles at the same time, and that takes a moment to be known here.
constexpr Duration kVoteCheckLasts = Duration::Seconds(2);

std::string OrderWith(ClusterView& cluster, ClusterOrder order,
                      const std::vector<std::string>& args) {
  return GiveOrder(cluster, order, std::vector<std::string_view>(args.begin(), args.end()));
}

}  // namespace

// ---- duty ----

// The file has one line: the node's id, and "witness", "retired VERSION" or "none".
absl::Status Agent::Load() {
  const auto text = duty_file_.Read();
  if (!text.ok() || !*text) return text.status();
  const std::vector<std::string> words =
      absl::StrSplit(**text, absl::ByAnyChar(" \r\n"), absl::SkipEmpty());
  const bool retired = words.size() == 3 && words[1] == "retired";
  if (!retired && (words.size() != 2 || (words[1] != "witness" && words[1] != "none"))) {
    return duty_file_.Damaged("delete it, and the controller appoints this node again");
  }
  if (words[0] != context_.cluster.Keys().id) return absl::OkStatus();
  duty_ = retired ? Duty::kRetired : words[1] == "witness" ? Duty::kWitness : Duty::kNone;
  if (retired) retired_at_ = words[2];
  duty_is_inherited_ = true;
  ApplyDuty();
  return absl::OkStatus();
}

void Agent::ApplyDuty() {
  context_.cluster.SetDuty(
      {.witness = duty_ == Duty::kWitness, .retired = duty_ == Duty::kRetired});
}

// The duty takes effect before the save parks, so the node is still empty then.
std::string Agent::SetDuty(Duty duty, std::string retired_at) {
  const Duty duty_before = std::exchange(duty_, duty);
  std::swap(retired_at_, retired_at);
  duty_is_inherited_ = false;
  ApplyDuty();
  const std::string text = duty == Duty::kRetired   ? "retired " + retired_at_
                           : duty == Duty::kWitness ? "witness"
                                                    : "none";
  const absl::Status saved =
      duty_file_.Write(fmt::format("{} {}\n", context_.view().self().id.view(), text));
  if (saved.ok()) return {};
  duty_ = duty_before;
  retired_at_ = std::move(retired_at);
  ApplyDuty();
  return fmt::format("it cannot save {}: {}", duty_file_.path(), MessageOf(saved));
}

void Agent::DropDuty() {
  if (duty_ == Duty::kNone) return;
  const std::string why = SetDuty(Duty::kNone);
  if (!why.empty()) context_.log().Warning("Elastic: this node keeps its duty: {}", why);
}

// Tells whether this node has a vote but no role, and the cluster cannot fail over without that vote.
bool Agent::IsVoteNeeded() const {
  const cluster::Topology& view = context_.view();
  const cluster::ClusterNode& self = view.self();
  if (!self.is_primary() || self.owns_slots() || duty_ != Duty::kNone ||
      !view.voters().IsVoter(self)) {
    return false;
  }
  const auto others = std::ranges::count_if(view.nodes(), [&](const auto& entry) {
    const cluster::ClusterNode& node = entry.second;
    return &node != &self && node.health == cluster::Health::kUp &&
           (node.told.witness || view.PrimaryOfShard(node.shard) != nullptr);
  });
  return context_.ReplicasWanted() > 0 && std::cmp_less(others, planning::kVotersMin);
}

void Agent::KeepVoteIfNeeded() {
  SpawnFiber(context_.executor(), [this, step = steps_done_] {
    Instant until = context_.Now() + kVoteCheckLasts;
    while (!context_.ended && context_.on() && step == steps_done_ && context_.Now() < until) {
      if (!stepping_ && IsVoteNeeded()) {
        stepping_ = true;
        const std::string why = SetDuty(Duty::kWitness);
        stepping_ = false;
        if (!why.empty())
          return context_.log().Warning("Elastic: this node loses its vote: {}", why);
        return context_.log().Notice("Elastic: this node becomes a witness: its vote is needed");
      }
      if (IsMoving()) until = context_.Now() + kVoteCheckLasts;
      context_.executor().Park(context_.Now() + kVoteCheckPeriod);
    }
  });
}

// ---- reports ----

void Agent::Tick() {
  // It may have been given a role during an earlier run without the controller.
  const cluster::ClusterNode& self = context_.view().self();
  if (!stepping_ && (self.owns_slots() || !self.is_primary())) DropDuty();
  gauge_.Tick(IsMoving());
  if (context_.Now() - reported_at_ > kUnaskedFor) Rejoin();
}

// A node that was forgotten while it was away still knows the others, so nothing else makes it meet them. If it was a primary, it
// does not even learn that it was replaced.
void Agent::Rejoin() {
  const cluster::Topology& view = context_.view();
  if (view.self().owns_slots() &&
      context_.Now() < context_.cluster.started_member()->election().WritableUntil())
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
  const auto response = context_.Ask(other, hello, context_.Now() + kHelloMax);
  if (!response.ok() || response->verdict != planning::Response::Verdict::kStranger) return;
  const cluster::ClusterNode* const node = context_.Find(other);
  if (node == nullptr || context_.ended) return;
  context_.log().Verbose("Elastic: node {} does not know this node; meeting it again", other);
  context_.cluster.member().Do(cluster::input::Meet{.endpoint = node->endpoint,
                                                    .now = context_.Now(),
                                                    .wall = context_.node.env().clock().Wall()});
  context_.cluster.Pump();
}

bool Agent::IsMoving() const {
  const cluster::OwnSlots& slots = context_.cluster.started_member()->slots();
  return context_.view().self().is_primary() &&
         (context_.cluster.migrations().Busy(SlotSet::All()) || !slots.GivenUp().empty());
}

std::optional<SlotId> Agent::OpenSlot() const {
  const cluster::OwnSlots& slots = context_.cluster.started_member()->slots();
  if (!slots.migrating().empty()) return slots.migrating().begin()->first;
  if (!slots.importing().empty()) return slots.importing().begin()->first;
  return std::nullopt;
}

void Agent::DescribeMoves(planning::Report& report) {
  report.moving |= IsMoving();
  if (!context_.view().self().is_primary()) return;
  report.open_slot = OpenSlot();
  for (const auto& job : context_.cluster.migrations().exports().all()) {
    const cluster::MigrationRow& row = job->machine.row();
    if (row.ended()) continue;
    report.targets.push_back(row.target.str());
    report.slots_leaving += row.slots.count();
    report.slots_copied += row.slots.count() - job->copier.uncopied().count();
  }
}

// A failed step would fail again at once, and each attempt costs a copy or makes clients wait.
std::string Agent::Setback() {
  const Instant now = context_.Now();
  const MigrationTotals before = std::exchange(moves_, context_.cluster.migrations().totals());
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
  const cluster::ClusterNode& self = context_.view().self();
  if (self.is_primary()) promotion_.reset();
  if (self.is_primary() && now < rests_until_) return rest_reason_;
  // For a moment after its start a node would refuse the clients of slots that it got.
  if (self.is_primary() && !context_.view().health().state().ok)
    return "does not serve clients yet";
  const bool failed = promotion_ && promotion_->from == self.primary && now < promotion_->until;
  return failed ? "pauses after a failover that did not complete" : "";
}

std::string Agent::WriteRefusal() const {
  const NodeCondition& condition = context_.node.state(0).condition;
  const bool leads = context_.view().self().owns_slots();
  const std::string subject = leads ? "refuses writes: " : "would refuse writes as a primary: ";
  if (condition.disk_broken) return subject + "its last snapshot failed";
  if (condition.log_broken) return subject + "it cannot write its append-only log";
  if (!leads) return "";
  if (condition.few_replicas) return subject + "it has fewer replicas than min-replicas-to-write";
  if (gauge_.RefusesForMemory()) return subject + "it is at maxmemory";
  if (!context_.view().health().state().ok) return subject + "its cluster_state is fail";
  const std::string info = context_.node.replication().View().info;
  if (info.find("sync_writes_refused:1") == std::string::npos) return "";
  return subject + "see sync_state in its INFO replication";
}

planning::Report Agent::MakeReport(bool weigh) {
  planning::Report report;
  gauge_.Fill(report);  // parks, so the rest is read at one instant
  const config::Options& options = context_.options();
  const cluster::RecordedMember& member = context_.cluster.member();
  const cluster::ClusterNode& self = context_.view().self();
  const cluster::DataFacts& data = member->data();
  reported_at_ = context_.Now();
  ticket_ = report.ticket = context_.node.env().entropy().Next();
  had_keys_ = report.has_keys;
  report.enabled = context_.on();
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
  report.in_step = !self.is_primary() && data.link_up && !self.data.link_broken && data.has_data &&
                   !data.rebuilds_indexes;
  // A spare node is in no shard yet, so its own options tell whether it will replicate synchronously.
  const bool is_synchronous = member->election().known_set().live() ||
                              (WhyNotEmpty().empty() && options.target_sync_replicas != 0);
  report.may_lead = options.cluster_replica_no_failover != config::NoFailover::kYes &&
                    (data.may_join_set || !is_synchronous);
  report.failing_over = member->election().manual_running();
  report.lacks_data = context_.view().HoldsKeys(self) &&
                      (member->election().holds_back() || member->election().LacksData());
  report.setback = Setback();
  report.write_refusal = WriteRefusal();
  DescribeMoves(report);
  if (weigh && self.owns_slots()) scale_.Fill(report);
  return report;
}

// ---- steps ----

std::string Agent::Do(const std::string& from, uint64_t ticket, const Step& step) {
  if (!context_.on() || context_.options().elastic_paused)
    return "the controller is off or paused there";
  const cluster::ClusterNode* const controller = context_.Controller();
  if (controller == nullptr || controller->id.view() != from) return "it knows another controller";
  if (ticket_ != ticket || context_.Now() - reported_at_ > kTicketLasts)
    return "the step is outdated";
  if (stepping_ || context_.node.IsShuttingDown())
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
  const cluster::ClusterNode& self = context_.view().self();
  if (context_.options().cluster_witness || context_.options().endpoint_only)
    return "it takes no role";
  const bool empty = self.is_primary() && !self.owns_slots() && !had_keys_ && !IsMoving() &&
                     !OpenSlot() && context_.view().ReplicasOf(self.id).empty();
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
  const cluster::ClusterNode* const primary = context_.Find(step.primary);
  if (primary == nullptr) return "it does not know that primary yet";
  if (duty_ == Duty::kWitness) {
    if (!primary->owns_slots()) return "it is a witness, and would lose its vote";  // A4
    if (std::string why = SetDuty(Duty::kNone); !why.empty()) return why;
  }
  return OrderWith(context_.cluster, ClusterOrder::kReplicate,
                   {"CLUSTER", "REPLICATE", step.primary});
}

std::string Agent::WhyNotSpared(const Step& step) const {
  const cluster::Topology& view = context_.view();
  const cluster::ClusterNode& self = view.self();
  if (self.is_primary() || self.primary.view() != step.primary) return "it follows another primary";
  if (context_.cluster.started_member()->election().manual_running()) return "it is taking over";
  const cluster::ClusterNode* const primary = view.Find(self.primary);
  if (view.PrimaryOfShard(self.shard) != nullptr || (primary != nullptr && primary->owns_slots())) {
    const auto stays = [&](const cluster::ClusterNode* node) {
      return node != &self && node->health == cluster::Health::kUp && !node->data.link_broken;
    };
    const auto replaces = [&](const cluster::ClusterNode* node) {
      return stays(node) && (!node->is_read_only_copy() || self.is_read_only_copy());
    };
    const auto others = std::ranges::count_if(view.ReplicasOf(self.primary), replaces);
    const bool led = primary != nullptr && primary->owns_slots() && stays(primary) &&
                     context_.cluster.started_member()->data().link_up;
    if (!led || others < context_.ReplicasWanted()) return "its shard cannot spare it";
  }
  return {};
}

// A5
std::string Agent::LeaveSyncSet(const std::string& primary) {
  const cluster::Topology& view = context_.view();
  const cluster::ClusterNode* const node = context_.Find(primary);
  if (!context_.replication.sync().on() || node == nullptr || !node->owns_slots() ||
      view.ReplicasOf(node->id).size() < 2) {
    return {};
  }
  const auto response = context_.Ask(primary, {.kind = planning::Request::Kind::kRelease},
                                     context_.Now() + kReleaseAskMax);
  if (!response.ok()) return fmt::format("its primary {}", MessageOf(response.status()));
  return response->text;
}

std::string Agent::Release(const std::string& replica) {
  const cluster::ClusterNode* const node = context_.Find(replica);
  if (node == nullptr || node->primary != context_.view().self().id)
    return "it follows another primary";
  if (!context_.replication.sync().on()) return {};
  const cluster::NodeId id = node->id;
  context_.replication.sync().Release(id);
  const cluster::SyncKeeper& keeper = context_.cluster.started_member()->election().keeper();
  const bool is_out = keeper.serves() && !keeper.asks() && !keeper.agreed().HasNode(id);
  return is_out ? ""
                : "no other replica has taken its place in the in-sync set: one must catch up, and "
                  "have sync-eligible yes";
}

std::string Agent::Leave(const Step& step) {
  // Each wait parks, so the conditions are checked again after it.
  std::string why = WhyNotSpared(step);
  if (why.empty()) why = context_.cluster.migrations().imports().durability().WhyNotLeave();
  if (why.empty()) why = WhyNotSpared(step);
  if (why.empty()) why = LeaveSyncSet(step.primary);
  if (why.empty()) why = WhyNotSpared(step);
  if (!why.empty()) return why;
  return OrderWith(context_.cluster, ClusterOrder::kReplicate,
                   {"CLUSTER", "REPLICATE", "NO", "ONE"});
}

std::string Agent::Promote(const Step& step) {
  const Instant until = context_.Now() + kCatchUpMax;
  while (std::cmp_less(context_.cluster.started_member()->data().offset, step.offset)) {
    if (context_.Now() >= until) return "it lags behind its primary";
    context_.executor().Park(context_.Now() + kCatchUpLook);
  }
  const cluster::NodeId primary = context_.view().self().primary;
  if (primary.str() != step.primary || primary.empty()) return "it follows another primary";
  const Duration timeout = Duration::Millis(
      std::min(context_.options().cluster_manual_failover_timeout, kMoveRestMax.millis()));
  promotion_ = {primary, context_.Now() + timeout + kPromotionRest};
  return OrderWith(context_.cluster, ClusterOrder::kFailover, {"CLUSTER", "FAILOVER"});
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
  return OrderWith(context_.cluster, ClusterOrder::kMigrateSlots, args);
}

}  // namespace norn::net::elastic
