#pragma once
// Sees into all nodes of a cluster between steps, as no node can, and feeds the checks of what must be true of all of them at once.
// Judges nothing itself. Keeps the disruptions and the terms of the run.
//
// The checks see a node when it has changed (seen_cluster.h), and its data every 10 ms.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/checkers/cluster/availability.h"
#include "scenarios/testbed/checkers/cluster/copy_book.h"
#include "scenarios/testbed/checkers/cluster/data_book.h"
#include "scenarios/testbed/checkers/cluster/epochs_never_fall.h"
#include "scenarios/testbed/checkers/cluster/forgotten_stays.h"
#include "scenarios/testbed/checkers/cluster/one_claimant.h"
#include "scenarios/testbed/checkers/cluster/operator_commands.h"
#include "scenarios/testbed/checkers/cluster/outage_checker.h"
#include "scenarios/testbed/checkers/cluster/promotions.h"
#include "scenarios/testbed/checkers/cluster/returned_nodes.h"
#include "scenarios/testbed/checkers/cluster/rivals.h"
#include "scenarios/testbed/checkers/cluster/seen_cluster.h"
#include "scenarios/testbed/checkers/cluster/takeover_tracker.h"
#include "scenarios/testbed/checkers/cluster/vote_once.h"
#include "scenarios/testbed/checkers/cluster/write_checker.h"
#include "scenarios/testbed/checkers/history/reigns.h"

namespace norn::scenarios {

class Observer {
 public:
  // `hosts`: by node number. `watched`: slots that are to be served.
  Observer(sim::World& world, std::vector<ServerHost*> hosts, std::vector<SlotId> watched,
           const ServiceBounds& bounds, CheckTallies& tallies);
  Observer(const Observer&) = delete;
  Observer& operator=(const Observer&) = delete;

  // Ends the polling of all nodes, which only best_promotions needs.
  void LookOnlyAtChanges() { polls_ = false; }

  // Has the writes of that history checked. Call before the first Look.
  WriteChecker& CheckWrites(const WriteChecker::Settings& settings, const ClusterHistory& history);

  // ---- what happens ----

  // Before every event.
  void Look();
  // A fault or an action begins. Call before it strikes.
  Disruption& Begin(size_t node, Costs costs);
  // For a run that does not call Died: finds the processes that have ended.
  void NoticeDeaths();
  // A line of the node's log.
  void Hear(NodeNumber node, std::string_view line);
  // The node's process has ended.
  void Died(NodeNumber node, FilesKeep files = FilesKeep::kSome);
  // This node never comes back: its last claim, with an epoch that it may have told no other node, no longer counts.
  void GiveUp(NodeNumber node) { seen_.GiveUp(node); }
  // Takes the commands of an operator, and their replies.
  OperatorCommands& commands() { return commands_; }
  // Takes the lost nodes and the survivors of a forced recovery.
  ReturnedNodes& returned_nodes() { return returned_; }
  // A takeover without votes was asked of it.
  void MayTakeOver(NodeNumber node);
  // A takeover that need not wait for the primary's last writes was asked of it.
  void MayLackWrites(NodeNumber node);
  // It was told to meet that one.
  void MayMeet(NodeNumber node, const cluster::NodeId& id) { forgotten_stays_.MayMeet(node, id); }
  // An operator begins to move the slot; `by_key`: key by key.
  void MoveBegins(SlotId slot, bool by_key) { reigns_.MoveBegins(slot, seen_.now_ns(), by_key); }
  // Of a move key by key: the slot is about to be opened at both ends; it is closed everywhere.
  void KeyMoveOpens(const KeyMove& move) { one_claimant_.MoveOpens(move); }
  void KeyMoveCloses(SlotId slot) { one_claimant_.MoveCloses(slot); }
  // The cluster is whole: from now on it has to serve.
  void BeginService() { availability_.Begin(); }
  // Some fault is at work.
  void Trouble() { outages_.Trouble(seen_.now_ns()); }
  // The node answered a client with that error.
  void Refused(NodeNumber by, const std::string& error) { availability_.Refused(by, error); }

  // As WriteChecker::CheckTerms.
  WriteFate CheckTerms(Costs exempting) { return writes_->CheckTerms(reigns_, exempting); }

  // ---- what is known ----

  // These three require CheckWrites. HeldWrites returns the acknowledged writes in the node's lists, ascending.
  WriteChecker& writes() { return *writes_; }
  const Allowances& allowances() const { return writes_->allowances(); }
  std::vector<WriteId> HeldWrites(NodeNumber node) const;
  // Grows whenever a node's view has changed.
  uint64_t changes() const { return changes_; }

  const SeenCluster& seen() const { return seen_; }
  Disruptions& disruptions() { return disruptions_; }
  OutageChecker& outages() { return outages_; }
  Availability& availability() { return availability_; }
  const Reigns& reigns() const { return reigns_; }
  uint64_t promotions() const { return promotions_; }
  // Full copies for replicas that were begun.
  uint64_t full_copies() const { return full_copies_; }
  // As in SeenCluster, also of a node that is down.
  bool IsPrimary(NodeNumber node) const { return seen_[node].primary_with_slots; }
  const cluster::NodeId& IdOf(NodeNumber node) const { return seen_[node].id; }
  std::optional<NodeNumber> NumberOf(const cluster::NodeId& id) const { return seen_.NumberOf(id); }
  std::optional<NodeNumber> OwnerOf(SlotId slot) const { return seen_.OwnerOf(slot); }
  std::optional<NodeNumber> LeaderOf(NodeNumber node) const { return seen_.LeaderOf(node); }
  uint64_t MembersOf(SlotId slot) const { return seen_.MembersOf(slot); }

 private:
  void See(const Sighting& sighting);
  void SeePromotion(const Sighting& winner);
  void SeeData();

  Disruptions disruptions_;
  SeenCluster seen_;
  CheckTallies& tallies_;
  Reigns reigns_;
  OperatorCommands commands_{seen_};
  ReturnedNodes returned_{seen_};
  CopyBook copies_;
  DataBook data_;
  Rivals rivals_;
  bool polls_ = true;
  int64_t data_at_ns_ = 0;
  uint64_t promotions_ = 0;
  uint64_t changes_ = 0;
  uint64_t full_copies_ = 0;

  EpochsNeverFall epochs_never_fall_;
  VoteOnce vote_once_;
  ForgottenStays forgotten_stays_;
  OneClaimant one_claimant_;
  CopiedPromotions copied_promotions_;
  BestPromotions best_promotions_;
  BackedPromotions backed_promotions_;
  OneWriter one_writer_;
  TiesGoToData ties_go_to_data_;
  OutageChecker outages_;
  Availability availability_;
  std::optional<WriteChecker> writes_;
  std::optional<TakeoverTracker> takeovers_;
};

}  // namespace norn::scenarios
