#pragma once
// Sees into all nodes of a cluster between steps, as nobody in the world can, and holds what must be true of all of them at
// once: who claims what with which epoch (one_claimant, epochs_never_fall), who promised whom what (vote_once,
// backed_promotions, copied_promotions), who had the most data (best_promotions), who may take writes (one_writer), who is declared failed and why (fail_by_quorum), who was forgotten
// (forgotten_stays), which of two equals yields (ties_go_to_data), how long slots are not served (service_watch). Keeps the book
// of reigns for the judge of writes.
//
// A node is looked at again when something that it would save or route by has changed, which is one comparison an event;
// suspicions, which change neither, once a millisecond.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "scenarios/checks/copy_book.h"
#include "scenarios/checks/data_book.h"
#include "scenarios/checks/forgotten_book.h"
#include "scenarios/checks/service_watch.h"
#include "scenarios/checks/suspicion_book.h"
#include "scenarios/history/reigns.h"
#include "scenarios/nodes/server_host.h"
#include "scenarios/spec/checks.h"
#include "sim/world.h"

namespace norn::scenarios {

class Observer {
 public:
  // `hosts`: by node number. `watched`: slots that are to be served.
  Observer(sim::World& world, std::vector<ServerHost*> hosts, std::vector<SlotId> watched,
           const ServiceBounds& bounds, CheckTallies& tallies);

  // Before every event.
  void Look();
  // A line of its log; one of them says that it found a quorum of suspicions.
  void Hear(NodeNumber node, std::string_view line);
  // The node's process has ended.
  void Died(NodeNumber node);
  // A takeover without votes was asked of it.
  void MayTakeOver(NodeNumber node) {
    unasked_.insert(node);
    MayLackWrites(node);
  }
  // A takeover that need not wait for the primary's last writes was asked of it.
  void MayLackWrites(NodeNumber node);
  // One of these two was, to some node, and may have had its effect at that time.
  bool WasForced(int64_t at_ns) const;
  // ... to one that had no copy of its shard's data: then all of it is lost.
  bool WasEmptied(int64_t at_ns) const;
  // Tells whether old data began to lead in that time: by such an order, or since the node with later data stayed down.
  bool OldDataLed(int64_t from_ns, int64_t to_ns) const;
  // It was told to meet that one.
  void MayMeet(NodeNumber node, const cluster::NodeId& id) { forgotten_.MayMeet(node, id); }
  // The cluster is whole: from now on it has to serve.
  void BeginService() { serves_ = true; }
  // Some fault is at work.
  void Trouble() { service_.Trouble(world_.now().ns); }
  // A client was told that by the node.
  void Refused(NodeNumber by, const std::string& error);

  const Reigns& reigns() const { return reigns_; }
  // Promotions so far.
  uint64_t promotions() const { return promotions_; }
  // Full copies for replicas that were begun.
  uint64_t full_copies() const { return full_copies_; }
  // What is known of the node, even while it is down.
  bool IsPrimary(NodeNumber node) const { return seen_[node].primary_with_slots; }
  const cluster::NodeId& IdOf(NodeNumber node) const { return seen_[node].id; }
  std::optional<NodeNumber> NumberOf(const cluster::NodeId& id) const;
  // This node never comes back: what it claimed at last, with an epoch that it may have told nobody, is nobody's.
  void GiveUp(NodeNumber node) { seen_[node].gone = true; }
  // Who claims it with the greatest epoch.
  std::optional<NodeNumber> OwnerOf(SlotId slot) const;
  // Its shard, as bits.
  uint64_t MembersOf(SlotId slot) const;
  // Who leads the shard that `node` belongs to.
  std::optional<NodeNumber> LeaderOf(NodeNumber node) const;
  // A slot is being moved by hand from now on; `by_key`: key by key.
  void MoveBegins(SlotId slot, bool by_key) { reigns_.MoveBegins(slot, world_.now().ns, by_key); }

 private:
  struct Seen {
    const NodeView* view = nullptr;  // of the present life; only compared
    uint64_t file_version = UINT64_MAX;
    uint64_t routes_version = UINT64_MAX;
    cluster::NodeId id;
    cluster::ClusterShardId shard;
    bool primary_with_slots = false;
    cluster::SlotSet slots;  // while it is one
    cluster::SlotSet
        leaving;  // of them, what is on its way to another shard: served as far as keys are here
    uint64_t config_epoch = 0;
    bool was_replica = false;  // in this life
    bool first_look = true;    // of this life
    bool gone = false;
    int64_t born_ns = INT64_MIN / 2;  // this life, as a member
    int64_t died_ns = 0;              // the life before
    uint64_t died_in_reign = 0;       // of its data
    int64_t heard_until_ns = 0;  // likewise, but of the last that came as far as to be a member
    // The file versions that are not on disk yet, each with the time when it was first seen.
    std::vector<std::pair<uint64_t, int64_t>> unsaved;
    int64_t unsaved_since_ns = INT64_MAX;  // when that life ended, if its disk had been slowed
    uint64_t membership_version = 0;
    // What it saw of each node at the last look.
    struct Owned {
      uint32_t slots = 0;
      uint64_t epoch = 0;
      bool was_primary = false;
    };
    std::map<cluster::NodeId, Owned> owned;
  };
  // What must outlast the lives of a node, each with the time since when. What it came to just before it died it may have told
  // nobody yet, and forget.
  struct Memory {
    using Epochs = std::map<uint64_t, int64_t>;  // with the time of each
    Epochs current_epochs;
    Epochs config_epochs;
    std::map<cluster::ClusterShardId, cluster::ShardPromise> promises;
    std::map<cluster::ClusterShardId, int64_t> promised_ns;
  };
  using Ballot = std::pair<cluster::ClusterShardId, uint64_t>;

  // Tells whether one of these orders, by node, was given in that time.
  static bool HasOrder(const std::map<NodeNumber, std::vector<int64_t>>& orders_ns, int64_t from_ns,
                       int64_t to_ns);

  void LookAt(NodeNumber node, const NodeView& view);
  void CheckEpochs(NodeNumber node, const NodeView& view);
  void CheckVotes(NodeNumber node, const NodeView& view);
  bool MayForget(NodeNumber node, int64_t since_ns) const;
  void CheckClaim(NodeNumber node);
  bool SharesOnlyByKeyMove(NodeNumber node, const cluster::NodeId& other,
                           cluster::SlotSet slots) const;
  void CheckPromotion(NodeNumber node, const NodeView& view);
  void CheckData(NodeNumber winner);
  void NoteData();
  bool Reaches(NodeNumber one, NodeNumber other, Duration latency_max) const;
  void FindRivals();
  void CheckRivals();
  // Two primaries of a shard with one epoch, and what each had when they were first seen so.
  struct Tie {
    cluster::History one;
    cluster::History two;
  };
  struct Equal {
    NodeNumber node = 0;
    cluster::History had;
  };
  void NoteTies();
  void JudgeTie(const Equal& winner, const Equal& loser);
  void CheckOwners(NodeNumber node, const NodeView& view);
  void CheckMembership(NodeNumber node, const NodeView& view);
  void WatchService();
  SlotService ServiceOf(SlotId slot) const;
  bool IsOldData(const NodeView& view) const;
  uint32_t VotesInReach(NodeNumber from) const;
  bool ReachesQuorum(NodeNumber from) const;
  bool ReachesPrimaries(NodeNumber from) const;
  bool Runs(NodeNumber node) const;
  bool Rules(NodeNumber node) const { return seen_[node].primary_with_slots && !seen_[node].gone; }
  void NoteSuspicions(NodeNumber by);
  void NoteVoters(NodeNumber by, const NodeView& view);
  void CheckVerdict(NodeNumber by, const cluster::NodeId& of);
  void CheckTold(NodeNumber by, const cluster::NodeId& of);
  bool MayWrite(NodeNumber node) const;
  CheckTally& Tally(CheckId check) { return At(tallies_, check); }
  void Fail(CheckId check, NodeNumber node, const std::string& what);

  sim::World& world_;
  const std::vector<ServerHost*> hosts_;
  CheckTallies& tallies_;
  std::vector<Seen> seen_;
  Reigns reigns_;
  std::map<cluster::NodeId, Memory> memory_;
  std::map<cluster::NodeId, NodeNumber> numbers_;
  // Who ever claimed slots with that epoch.
  std::map<uint64_t, std::map<cluster::NodeId, cluster::SlotSet>> claims_;
  std::map<Ballot, std::map<cluster::NodeId, std::set<cluster::NodeId>>> votes_;  // by candidate
  std::vector<std::pair<NodeNumber, NodeNumber>> rivals_;  // that claim a slot both, now
  SuspicionBook suspicions_;
  std::set<NodeNumber> unasked_;
  std::map<NodeNumber, std::vector<int64_t>> forced_ns_;
  std::map<NodeNumber, std::vector<int64_t>> emptied_ns_;   // of those, who had no data
  std::map<NodeNumber, std::vector<int64_t>> outlived_ns_;  // by the winner
  CopyBook copies_;
  DataBook data_;
  int64_t data_at_ns_ = 0;
  std::vector<std::pair<NodeNumber, cluster::NodeId>> verdicts_;  // since the last look: by, of
  struct FirstVerdict {
    NodeNumber by = 0;
    int64_t at_ns = 0;
    std::set<cluster::NodeId> told;  // over the links that it had
  };
  std::map<cluster::NodeId, FirstVerdict> first_verdicts_;  // about each, until it is taken back
  int64_t suspicions_at_ns_ = 0;
  uint64_t promotions_ = 0;
  uint64_t full_copies_ = 0;
  bool serves_ = false;
  const std::vector<SlotId> watched_;
  ServiceWatch service_;
  ForgottenBook forgotten_;
  std::map<std::pair<NodeNumber, NodeNumber>, Tie> ties_;
};

}  // namespace norn::scenarios
