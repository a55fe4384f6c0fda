#pragma once
// Fencing: the right to write, lent by a quorum of voters for a short time. The holder's side; what voters promise is voter.h.
//
// The problem. A primary that was cut off does not know that it was replaced, and takes writes that will be thrown away. Valkey
// stops it when it suspects a majority itself, up to half a timeout after its successor may have started.
//
// The design (leases of Gray and Cheriton, as leaders of consensus groups use them). The primary asks every voter, four
// times in L, to grant it the shard; a grant counts for L = lease() from the moment when the request was SENT. It may
// write while a quorum's grants count. A voter that granted votes for nobody else in that shard, and grants nobody else, for
// P = promise() from the moment when it GRANTED. Each request tells its L, so the nodes' timeouts may differ (V8 of voter.h).
// A voter forgets its grants in a crash: in its first P it votes only where the
// last node that it can have granted has asked again, is known to be gone, or gave the lease up. Votes are durable: who voted in
// ballot b never again grants to a reign below b.
//
//   The bound. Let clocks run at a rate within [1 - r, 1 + r] of true time, r = max_drift_ppm. A lease ends at most L / (1 - r)
//   of true time after its requests were sent; a promise lasts at least P / (1 + r) after it was granted, which was later.
//   P = L (1 + r) / (1 - r) makes the second no shorter than the first. A successor needs votes, then grants, of a quorum; one
//   of those voters is among the quorum of the old lease and was free only when that lease was over. So at no true instant do
//   two nodes hold leases of one shard. From silence to the first write of the successor: P after the last grant, plus one
//   round of votes (with a sync) and one of grants.
//
//   L1  HeldUntil() <= the quorum-th latest sending time among granted requests, plus L.
//   L2  After Release() no earlier grant counts, until requests sent after Resume() are granted.
//   L3  A grant dies with this node's link to the voter, also one that is still under way, and before this node closes that link.
//   L4  The other members of its shard can lend it too, all together: only they could take the shard over, and no node leads
//       without a grant of its own voter. Only a grant counts. A refused connection does not, since a firewall refuses too.
//       A replica of another shard counts as a member until it has that shard's data.
//       Only a lease that voters lent goes on like that, and without a gap: somebody else may have led in it.
//       Not after a member was forgotten, until a quorum has granted a later request: it has then heard of that, and no longer
//       elects that member. Likewise after a member has left the shard during a gap, in which it may have led.
//       After a TAKEOVER that no quorum has confirmed, a gap does not matter: the operator has accepted it.
//   L5  A lease that was held when another voter table was taken over goes on to its end (W6 of voter_change.h), or until L3
//       ends it: the link to any voter is lost.
//   L6  A node without which the voter table has no majority needs no grant but its own: nobody is elected, and no other table agreed
//       on, without its vote.
//   L7  A grant never counts for longer than its request told, also when the node timeout grows.
//
// So a whole shard that was cut off from the rest writes on. A primary that loses a replica and its quorum together stops.
//
// A lease that is not there yet. A node that just took a shard over has no grant, and one whose electorate grew may need more
// than it has; each is a round of messages away. Nothing failed, so clients wait that long (AwaitedUntil) instead of being told
// that the cluster is down. That nodes which do not vote yet are asked as well keeps the second case rare.
//
// A lease that has lapsed. A primary that is busy asks for nothing, and a voter that is busy, saves or changes its table grants
// nothing. So clients wait for the next lease too, for as long as a node may be busy (NextAwaitedUntil).
//
// Who is asked. Everybody, in a small cluster; N primaries that ask N voters are N * N messages. So a holder whose last request
// was granted by a quorum sends the next one to little more than a quorum, and later; and to all again, soon, should that not do.
//
// A killed primary. A voter is free before its promise ends if the link that carried the holder's latest request has ended in order
// (V2 of voter.h). The holder has then died, or has closed the link and dropped the grant (L3). A firewall sends no such end. A TCP
// proxy between the nodes can, and two nodes then hold leases until the old one has run out.
//
// Needs that all voters be norn nodes and all agree who votes (voter_change.h). While they do not, Election does not fence.

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <map>
#include <optional>

#include "engine/base/time.h"
#include "engine/cluster/view/failure_detector.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::cluster {

class Lease {
 public:
  // `boot`: random, another one every life of the process.
  Lease(const Topology& view, const FailureDetector& detector, const ElectionOptions& options,
        uint64_t boot)
      : view_(view), detector_(detector), options_(options), stamp_{boot, 0} {}

  void SetOptions(const ElectionOptions& options, Instant now);

  // A new request, to be sent to all voters now.
  LeaseRequest Ask(uint64_t reign, Instant now);
  // Whether a quorum and a few more are enough to ask next.
  bool SparesVoters() const;
  bool has_asked() const { return stamp_.number > 0; }
  bool IsDue(Instant now) const;
  // Tells whether every request goes to all voters, since they are few.
  bool AsksAll() const;
  // Makes a request due in a moment, at next_at().
  void AskSoon(Instant now);
  Instant next_at() const { return ask_at_; }
  // Call it after each step, in which the caller has asked if it could.
  void EndStep(Instant now);

  // Returns true if it grants a request of this term and voter table.
  bool OnGrant(const LeaseGrant& grant);
  // L3: voids all that the voter has granted, or will grant, for the requests until now.
  void OnLinkDown(const NodeId& voter);

  // Instant::Past(): not held. May be published to all executors, which compare it with their own clock reading.
  Instant HeldUntil() const;
  bool IsHeld(Instant now) const { return now < HeldUntil(); }

  // The part of it that voters lent, as against the own shard (L4).
  Instant VotedUntil() const;

  // Returns when the latest request that the voter has granted was sent, or Instant::Past().
  Instant SentTo(const NodeId& voter) const;

  // Until when writes wait rather than be refused while it is not held. Instant::Past(): it is, or was.
  Instant AwaitedUntil() const;
  // The same after a lease of this term has lapsed. Instant::Past(): there was none, or it was given up.
  Instant NextAwaitedUntil() const;

  // Gives the lease up and says which grants are void. No request may be sent before Resume().
  LeaseStamp Release();
  void Resume() { released_ = false; }
  bool released() const { return released_; }
  // Forgets everything: the node is no primary, or of a new reign.
  void Reset();
  // Another voter table counts from now on; under the one before the lease was held until then (L5).
  void OnNewTable(Instant held_until);

  // L4: a member of the shard was forgotten at that time. Instant::Past(): none was.
  void OnMemberForgotten(Instant at) { member_forgotten_at_ = at; }
  // A TAKEOVER made this node the leader, and no quorum has confirmed it since.
  void SetOverruled(bool overruled) { overruled_ = overruled; }
  bool overruled() const { return overruled_; }

  // A ballot above this primary's reign was promised by some voter: only a ballot of its own gives it the shard again.
  uint64_t overtaken_by() const { return overtaken_by_; }

 private:
  friend struct StateFields;
  uint32_t VotesNeeded() const;
  void Recount(bool others_vote) const;
  // Returns the end of a grant whose request was sent at that time. Instant::Past() gives the same.
  Instant EndOf(Instant sent) const;
  Instant HeldByShardUntil() const;
  Instant HeldByShardUntil(Instant safe_until) const;
  void DropGrants();

  const Topology& view_;
  const FailureDetector& detector_;
  ElectionOptions options_;
  LeaseStamp stamp_;
  std::map<uint64_t, Instant> sent_;  // the latest requests by number
  // Sending time of the latest granted request; its order must not matter.
  absl::flat_hash_map<NodeId, Instant> granted_;
  // HeldUntil as it was counted last. It changes once a quorum granted requests that were sent after `counts_from_`, which is
  // when it is worth counting again: everybody asks all the time, and there may be thousands of grants.
  mutable Instant held_until_ = Instant::Past();
  mutable Instant counts_from_ = Instant::Past();
  Instant kept_until_ = Instant::Past();  // L5
  // As far as grants reach that were ever given for this reign, their links up or not (L3): until then nobody else leads.
  mutable Instant safe_until_ = Instant::Past();
  mutable uint32_t newer_ = 0;  // votes for requests sent after it, voters counted twice perhaps
  mutable bool stale_ = true;
  mutable uint64_t voters_seen_ = 0;
  mutable Instant awaited_until_ = Instant::Past();
  std::optional<Instant> last_asked_;
  uint32_t electorate_asked_ = 0;  // its size
  bool released_ = false;
  uint64_t reign_ = 0;
  uint64_t overtaken_by_ = 0;
  mutable Instant member_forgotten_at_ = Instant::Past();  // until a quorum knows
  bool overruled_ = false;
  Instant ask_at_ = Instant::Never();
  // L7: requests that were sent up to the last change of the length told at least `length_before_`.
  Instant length_changed_at_ = Instant::Past();
  Duration length_before_;
  absl::flat_hash_map<NodeId, uint64_t>
      voided_;  // L3: by voter, the number of the last such request
};

}  // namespace norn::cluster
