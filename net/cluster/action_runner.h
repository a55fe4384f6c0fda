#pragma once
// ActionRunner: carries out the member's actions in order (A1 and A2 of engine/cluster/member/member.h).
//
// Those that change this node's role or its keys wait in a second queue until what runs here is over, which may be a script of minutes.
// Meanwhile the node goes on sending heartbeats, renews its lease, and votes.
//
// Executor 0.

#include <cstdint>
#include <deque>
#include <optional>
#include <set>

#include "engine/fiber/wait_queue.h"
#include "net/cluster/bus_proxy.h"
#include "net/cluster/cluster_context.h"
#include "net/cluster/nodes_file_saver.h"
#include "net/cluster/route_publisher.h"
#include "net/cluster/slot_dropper.h"
#include "net/cluster/slot_orders_relay.h"
#include "net/cluster/term_recorder.h"

namespace norn::net {

class ActionRunner {
 public:
  // What the actions act on. All outlive the runner.
  struct Parts {
    BusProxy& bus;
    PeerDirectory& peers;
    NodesFileSaver& saver;
    RoutePublisher& routes;
    SlotDropper& dropper;
    SlotOrdersRelay& slot_orders;
    TermRecorder& terms;
    WaitQueue& timer;  // woken when the member's next step is due within `tick`
    Duration tick;
  };
  ActionRunner(const ClusterContext& context, const Parts& parts)
      : context_(context), parts_(parts) {}

  // Takes the member's new actions, and runs those that do not park. Never parks.
  void Pump();
  // Parks until all actions are done, what must be durable is, and every executor has been sent the routes.
  void CarryOut();
  // Follows the primary at its other port if tls-replication has changed since the last call, or since NoteTls.
  void FollowAtOtherPort();
  void NoteTls() { follows_by_tls_ = context_.options().tls_replication; }

  // Since when the actions wait for a save.
  std::optional<Instant> saving_since() const { return saving_since_; }
  // An action is not done yet.
  bool acting() const { return acting_ || !turns_.empty(); }
  // An action to follow another primary is not done yet.
  bool ChangesPrimary() const;
  // An action to drop the slot is queued.
  bool WillDrop(SlotId slot) const;

 private:
  void RunActions();
  // False: it parks, and so must be carried out on the actions' fiber.
  bool DoNow(const cluster::MemberAction& next);
  void DoParking(const cluster::MemberAction& next);
  bool LeavesAhead(const cluster::MemberAction& next);
  void NoteBehind(const cluster::MemberAction& behind);
  void SaveInTurn(uint64_t version);
  void RunTurns();
  void DoInTurn(const cluster::MemberAction& next);
  void Follow(const cluster::member_action::Follow& follow);
  void PauseWrites();
  void TellWritesHeld();
  void Write(const cluster::member_action::Log& log);

  const ClusterContext& context_;
  const Parts parts_;
  std::deque<cluster::MemberAction> actions_;
  std::deque<cluster::MemberAction> turns_;  // taken from there; they wait for a long script
  uint64_t pauses_ = 0;                      // PauseWrites and ResumeWrites so far
  bool acting_ = false;                      // a fiber carries out actions
  std::optional<Instant> saving_since_;      // they wait for a save
  std::set<cluster::LinkId> links_behind_;   // on which this node is to be introduced then
  bool turning_ = false;                     // to another primary
  bool follows_by_tls_ = false;
};

}  // namespace norn::net
