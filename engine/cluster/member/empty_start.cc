#include "engine/cluster/member/empty_start.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/plant.h"
#include "engine/cluster/file/norn_memory.h"

namespace norn::cluster {
namespace {

using HoldBack = Election::HoldBack;
using Level = member_action::Log::Level;

// Links to all nodes that are up come up within this time, and each tells its role.
constexpr Duration kListening = Duration::Seconds(1);
constexpr Duration kTellAgain = Duration::Seconds(30);

// Redis and Valkey tell only an offset, which is 0 or 1 before their first copy.
bool ShowsData(const ClusterNode& node) {
  return node.told.norn_level > 0 ? node.history.has_data : node.offset > 1;
}

bool HasSpoken(const ClusterNode& node) { return node.offset_at != Instant::Past(); }

}  // namespace

bool IsOfEarlierLife(const NodesFile& file) {
  const std::optional<NornMemory> memory = ParseNornMemory(file.norn);
  // The only primary of a cluster may keep epoch 0.
  return !file.norn.empty() && memory &&
         (memory->config_epoch > 0 || file.Myself().config_epoch == 0);
}

bool EmptyStart::MayAsk() const {
  if (NORN_PLANTED("B50-cluster")) return false;
  if (NORN_PLANTED("empty-primary-leads")) return false;
  return context_.view->nodes().size() > 1 && !context_.election->known_set().live();
}

void EmptyStart::Begin() {
  if (MayAsk()) context_.election->SetHoldBack(HoldBack::kLacksData);
}

void EmptyStart::BeginFromSnapshot() {
  if (!MayAsk() || context_.election->holds_back() || Members().empty()) return;
  has_snapshot_ = true;
  context_.election->SetHoldBack(HoldBack::kAsks);
}

std::vector<const ClusterNode*> EmptyStart::Members() const {
  const ClusterNode& self = context_.self();
  std::vector<const ClusterNode*> members;
  for (const auto& [id, node] : context_.view->nodes()) {
    if (&node != &self && (node.shard == self.shard || node.primary == self.id)) {
      members.push_back(&node);
    }
  }
  return members;
}

EmptyStart::Others EmptyStart::Ask(Instant now) const {
  Others others;
  for (const ClusterNode* member : Members()) {
    if (HasSpoken(*member) && !ShowsData(*member)) continue;
    const bool silent =
        context_.detector->SilenceOf(member->id, now) > context_.options.election.old_data_wait();
    (silent ? others.given_up : others.awaited) = member;
  }
  return others;
}

bool EmptyStart::Step(Instant now) {
  Election& election = *context_.election;
  if (!election.holds_back()) return false;
  const bool lacked = election.LacksData();
  const bool leads = context_.self().is_primary() && context_.view->HoldsKeys(context_.self());
  election.SetHoldBack(!leads          ? HoldBack::kNo
                       : has_snapshot_ ? StepFromSnapshot(now)
                                       : StepEmpty(now));
  return lacked != election.LacksData();
}

HoldBack EmptyStart::StepEmpty(Instant now) {
  if (!context_.self().hears_quorum) {
    listens_since_.reset();
    return HoldBack::kLacksData;
  }
  if (!listens_since_) listens_since_ = now;
  if (now - *listens_since_ < std::min(kListening, context_.options.election.node_timeout)) {
    return HoldBack::kLacksData;
  }
  const Others others = Ask(now);
  if (others.awaited != nullptr) {
    TellWait(*others.awaited, now);
    return HoldBack::kLacksData;
  }
  if (others.given_up != nullptr) {
    PassOver(*others.given_up, "stays silent");
  } else {
    ++passed_over_;  // a member may hold keys that it cannot vouch for
  }
  return HoldBack::kNo;
}

HoldBack EmptyStart::StepFromSnapshot(Instant now) {
  // The offset grows meanwhile, since CLUSTER SETSLOT goes to the replication stream.
  if (!files_) {
    files_ = {
        .has_data = true, .reign = context_.lineage.now().reign, .offset = context_.data.offset};
  }
  const History own = *files_;
  const bool could_lead = context_.self().hears_quorum || context_.view->voters().IsDecisive();
  if (!listens_since_ || !could_lead) listens_since_ = now;
  const Duration waited = now - *listens_since_;
  const ElectionOptions& options = context_.options.election;
  const ClusterNode* silent = nullptr;
  const ClusterNode* ahead = nullptr;
  for (const ClusterNode* member : Members()) {
    if (!HasSpoken(*member)) silent = member;
    if (!HasSpoken(*member) || !ShowsData(*member)) continue;
    const bool is_norn = member->told.norn_level > 0;
    if (is_norn ? member->history <= own : member->offset <= own.offset) continue;
    const bool may_take_over =
        context_.view->voters().electorate().norn_rules && !member->told.no_failover;
    if (may_take_over && waited <= options.old_data_wait()) {
      TellGiveWay(*member, now);
      return HoldBack::kLacksData;
    }
    ahead = member;
  }
  if (silent == nullptr && ahead == nullptr) return HoldBack::kNo;
  if (silent != nullptr && waited < std::min(kListening, options.node_timeout)) {
    return HoldBack::kAsks;
  }
  if (ahead != nullptr) {
    PassOver(*ahead, "has later writes, and does not take over");
  } else {
    PassOver(*silent, "is silent, and may have later writes than the snapshot or log");
  }
  return HoldBack::kNo;
}

void EmptyStart::TellGiveWay(const ClusterNode& member, Instant now) {
  if (std::exchange(told_at_, now)) return;
  context_.Note(
      Level::kWarning,
      fmt::format("Node {} is further along (term {}, offset {}) than this primary's files (term "
                  "{}, offset {}): waiting for a replica to take over. CLUSTER FAILOVER FORCE here "
                  "keeps the older data.",
                  member.id.view(), member.history.reign, member.history.offset, files_->reign,
                  files_->offset));
}

void EmptyStart::PassOver(const ClusterNode& member, std::string_view why) {
  ++passed_over_;
  context_.Note(Level::kWarning,
                fmt::format("Node {} {}: this primary serves its slots without that node's data. A "
                            "member with files saves its keys aside before it copies.",
                            member.id.view(), why));
}

void EmptyStart::TellWait(const ClusterNode& awaited, Instant now) {
  if (told_at_ && now - *told_at_ < kTellAgain) return;
  told_at_ = now;
  const char* const why =
      HasSpoken(awaited) ? "has it. If that node does not take over, send it CLUSTER FAILOVER FORCE"
                         : "may have it, and is silent. CLUSTER FAILOVER FORCE here ends the wait";
  context_.Note(Level::kWarning,
                fmt::format("This primary started without its data and serves nothing: node {} {}.",
                            awaited.id.view(), why));
}

void EmptyStart::OnForced() {
  ++passed_over_;
  files_.reset();
  context_.election->SetHoldBack(HoldBack::kNo);
}

}  // namespace norn::cluster
