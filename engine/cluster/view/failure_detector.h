#pragma once
// Who is up, as far as this node can tell, and when a suspicion becomes a verdict.
//
// The problem. Silence and death look alike. One observer's suspicion may be its own fault (it was paused, its link is cut), so
// a failure is declared only when a quorum of voters suspects the node at the same time; and a healthy node must not be
// suspected because its observer slept.
//
// The design.
//   Silence    A node from which nothing was heard for the node timeout, although it was asked, is suspected (PFAIL). Valkey
//              counts from an unanswered ping. Between norn nodes, which ping each other often (ping_interval), it counts from
//              the last byte heard, as long as a ping waits for an answer since half the timeout: earlier by up to half a
//              timeout. What is heard from a norn node spares it a ping for a while (it asks, so it need not be asked): a pair
//              exchanges one ping an interval, not two. The interval grows with the cluster, up to a quarter of the timeout,
//              so that what each node says a second stays within bounds; and with it the patience of who suspects first, so
//              that a node must be silent for nine tenths of the timeout however seldom it is asked.
//   Seconds    The same silence is as many ages as there are observers: each last heard of the node another moment before. Alone
//              they would come to suspect it one by one over a whole interval. Among norn nodes who learns that another one
//              suspects a node, and heard nothing of it for 7/8 of the timeout, suspects it too, at once: the quorum is there a
//              round of messages after the first suspicion. One observer with a broken link convinces nobody.
//   Refusal    A connection that was up, is closed, and whose reconnection is refused and refused again kRefusalConfirm later:
//              the node is suspected, since its process is probably gone. Norn peers only; the timeout plays no part. What is
//              heard from the node in between takes the evidence back.
//   Pauses     If this node was not stepped for long, that time is nobody else's silence.
//   Busy       A node that computes or saves cannot answer, but sends signs of life. It is suspected when the patience that they
//              ask for has run out, and never earlier than if it were silent.
//   Blips      When the whole network fails, all nodes suspect each other, and their reports arrive together when it returns. So a
//              norn node that has heard no quorum for half a timeout passes no verdict on the nodes that fell silent at that time,
//              until it has heard a quorum again for long enough for every link to be made anew. Refusals count as ever.
//   Verdict    Suspected here and by enough voters within the last two timeouts: FAIL, told to everyone, who obey unchecked.
//              Under norn rules half a timeout of silence here is enough, where the voters suffice without this node's voice.
//              Any node may find that out, replicas too (B12). A new suspicion is told to norn peers at once, others hear it by
//              gossip, where suspicions go first (B21).
//   Undo       A suspect that answers is up. A failed one that answers is up if it does not own slots; an owner after two
//              timeouts (nobody replaced it), or, under norn rules, after 5 s or when no replica is left that could. A primary that
//              has died in a load stays a suspect while it loads again, for the sake of a replica that does not hear it.
//              A node that itself tells of a term which it has begun since is up at once: no failover of that term is under way.
//
//   F1  kFailed is set by a quorum of suspicions inside the window, or by a FAIL of a known node.
//   F2  Reports are counted only from nodes that vote when the count is taken; this node's own counts if it votes.
//   F3  A report lives more than one node timeout and at most two.
//
// A firewall can refuse connections to a node that lives, which is then declared failed by those that it cannot reach either. So
// neither a refusal nor a verdict ends a lease (V2 of vote/voter.h).
//
// Reports are bits, two windows of them a node: 1000 suspects with 1000 reporters are 256 KiB. Nobody is looked at before
// something can be due: a wheel of buckets holds who is to be visited when, so that a step costs what it does. Pure; executor 0.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/names/node_id.h"
#include "engine/cluster/view/topology.h"

namespace norn::cluster {

struct DetectorActions {
  std::vector<NodeId> declared;          // FAIL to broadcast
  std::vector<NodeId> obeyed;            // FAIL on another's word
  std::vector<NodeId> suspected;         // newly: tell norn members at once
  std::vector<NodeId> cleared;           // up again
  std::vector<NodeId> reconnect;         // drop the link, it is silent
  std::vector<const ClusterNode*> ping;  // send a PING; members for the moment
  bool changed() const {
    return !declared.empty() || !obeyed.empty() || !suspected.empty() || !cleared.empty();
  }
};

class FailureDetector {
  using Bits = std::vector<uint64_t>;

 public:
  // What is known of one node. A pointer to it is good until that node is forgotten; its inside is the detector's. What every
  // message needs is in the first cache line: with thousands of nodes it comes from memory each time.
  struct alignas(64) Facts {
    const ClusterNode* node = nullptr;
    Instant visit_at = Instant::Never();  // its valid place in the wheel
    MaybeInstant heard_at;
    MaybeInstant pong_at;
    MaybeInstant ping_sent;      // unanswered
    MaybeInstant refused_since;  // nothing was heard since
    Instant refused_at;          // when the last such attempt began
    Instant link_since;
    uint32_t set_bits = 0;  // of both windows of reports
    bool link_up = false;
    bool gone = false;

    Instant known_since;
    Instant window_since;
    Bits reports;          // by seat, since window_since
    Bits reports_before;   // in the window before
    MaybeInstant busy_at;  // of its last sign of life
    Duration busy_for;     // as that sign told
  };

  // A busy node sends a sign of life at least this often.
  static constexpr Duration kSignOfLifeIntervalMax = Duration::Millis(250);
  // Evidence needs two refusals at least this far apart.
  static constexpr Duration kRefusalConfirm = Duration::Millis(200);

  // `view` must outlive this. Health in it is changed only here (and by Topology::LoseAddress).
  explicit FailureDetector(Topology& view) : view_(view), wheel_(kTicks) {}
  FailureDetector(const FailureDetector&) = delete;
  FailureDetector& operator=(const FailureDetector&) = delete;

  // Null: not a known node, or this one.
  Facts* Find(const NodeId& id, Instant now);
  // Requires: in the view, and not this node.
  Facts& Of(const ClusterNode& node, Instant now);

  // ---- what this node saw itself; unknown ids are ignored ----
  // "The link" to a node is the one on which this node asks it (Peer::link).
  void OnLinkUp(const NodeId& id, Instant now);
  void OnLinkDown(const NodeId& id, Instant now);
  void OnPingSent(const NodeId& id, Instant now);
  void OnPingSent(Facts& facts, Instant now) {
    if (!facts.ping_sent) facts.ping_sent = now;
  }
  // Any bytes, on any link.
  void OnData(const NodeId& id, Instant now);
  void OnData(Facts& facts, Instant now);
  // The fields of a SignOfLife. `on_own_link`: it came where the answers to this node's pings come.
  void OnBusy(Facts& facts, Duration busy_for, Duration patience, bool on_own_link, Instant now);
  // An answer on this node's own link.
  DetectorActions OnPong(const NodeId& id, Instant now);
  DetectorActions OnPong(Facts& facts, Instant now);
  // The node has said that it is the primary of a later term than was known here. Requires: it is marked as failed.
  DetectorActions OnLaterTerm(const ClusterNode& node, Instant now);
  // A connection attempt, begun `took` ago, was refused by the host (not: timed out, unreachable).
  DetectorActions OnRefused(const NodeId& id, Instant now, Duration took = {});

  // ---- what others say ----
  // The nodes that `from` suspects or holds for failed, and those that it holds for up, of one message. All are members.
  using Members = std::span<const ClusterNode* const>;
  DetectorActions OnReports(const ClusterNode& from, Members failing, Members up, Instant now);
  // The same by names, of which some may be unknown.
  DetectorActions OnReports(const NodeId& from, std::span<const NodeId> failing,
                            std::span<const NodeId> up, Instant now);
  // Whether anybody says that it fails: else nobody need say that it is up.
  bool IsReported(const ClusterNode& node) const;
  DetectorActions OnFail(const NodeId& from, const NodeId& failed, Instant now);

  // Every 100 ms, or when something is due.
  DetectorActions Step(Instant now);

  // How often this node pings that one.
  Duration PingInterval(const ClusterNode& node) const;
  // CLUSTER COUNT-FAILURE-REPORTS.
  uint32_t ReportsAbout(const NodeId& id, Instant now);
  // Tells whether the node has sent a sign of life a moment ago.
  bool IsBusy(const NodeId& id, Instant now) const;
  // The node's address has refused this node's attempts for a while: its process is gone, or a firewall says so.
  bool IsGone(const NodeId& id) const;
  // The node's address has refused a connection since the node was last heard. That proves less than IsGone, as the node may have moved.
  bool Refuses(const NodeId& id) const;
  // This node's link to it is up, and it was heard since that link was made.
  bool AnswersOnLink(const NodeId& id) const;
  // Returns from when on the node's address has refused connections; Instant::Past() unless IsGone.
  Instant GoneSince(const NodeId& id) const;
  // Whether this node hears a quorum of voters at `now`, itself counted: something within one node timeout. Such a node may stand.
  bool HearsQuorum(Instant now);
  // Something within one node timeout.
  bool Hears(const NodeId& id, Instant now) const;
  bool Hears(const Facts& facts, Instant now) const {
    return facts.heard_at && now - *facts.heard_at <= timeout();
  }
  // How long ago it was heard; since it is known, if it never was.
  Duration SilenceOf(const NodeId& id, Instant now) const;
  MaybeInstant PingSentAt(const NodeId& id) const;
  // Who was forgotten had this seat.
  void Forget(uint32_t seat);

 private:
  friend struct StateFields;
  static constexpr int kTickBits = 26;  // of nanoseconds: 67 ms
  static constexpr int64_t kTicks = 256;

  void FollowMembership(Instant now);
  // Null: nothing is known of it.
  Facts* Known(const NodeId& id) const;
  Facts* KnownAt(uint32_t seat) const {
    return seat < watched_.size() ? watched_[seat].get() : nullptr;
  }
  void SetBitCount(Facts& facts, uint32_t bits);
  void NoteReported(uint32_t seat, bool is);
  void VisitAllDue(Instant now, DetectorActions& actions);
  // Not later than at `at`.
  void VisitAt(Facts& facts, Instant at, Instant now);
  Instant PingDueAt(const Facts& facts) const;
  Instant NextVisit(const Facts& facts, Instant now) const;
  void RotateReports(Facts& facts, Instant now);
  struct Reports {
    uint32_t nodes = 0;
    uint32_t votes = 0;
  };
  Reports CountReports(Facts& facts, Instant now, uint32_t wanted);
  void Suspect(const ClusterNode& node, Instant now, DetectorActions& actions);
  void DeclareIfAgreed(const ClusterNode& node, Instant now, DetectorActions& actions);
  void ClearIfAllowed(const ClusterNode& node, Instant now, DetectorActions& actions);
  bool CouldBeReplaced(const ClusterNode& node) const;
  Duration Patience(const ClusterNode& node) const;
  bool IsSilent(const ClusterNode& node, const Facts& facts, Duration patience, Instant now) const;
  bool Seconds(const ClusterNode& node, const Facts& facts, Instant now) const;
  void ForgivePause(Instant now);
  void WatchQuorum(Instant now, DetectorActions& actions);
  bool MayShareBlip(const Facts& facts, Instant now) const;
  Instant BlipEnd() const;
  void StepNode(const ClusterNode& node, Facts& facts, Instant now, DetectorActions& actions);
  Duration timeout() const { return view_.options().node_timeout; }

  Topology& view_;
  std::vector<std::unique_ptr<Facts>> watched_;  // by seat; null: this node, or nobody any more
  Bits reported_;                                // by seat: of whom there are set bits
  std::optional<Instant> last_step_;
  std::vector<std::vector<uint32_t>> wheel_;  // by tick modulo kTicks: seats
  int64_t tick_ = INT64_MIN;                  // nothing is due in ticks before it
  uint64_t membership_version_ = 0;
  Duration timeout_seen_;
  // HearsQuorum holds until then, with these voters.
  Instant quorum_until_ = Instant::Past();
  uint64_t quorum_voters_ = 0;
  // "Blips": when to check again that a quorum is heard, when one was last heard before it fell
  // silent, and the last step at which it was silent.
  Instant watch_at_ = Instant::Past();
  Instant blip_began_ = Instant::Past();
  MaybeInstant blip_seen_;
};

}  // namespace norn::cluster
