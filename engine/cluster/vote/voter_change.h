#pragma once
// How the voter table changes: the voters of one table agree on the next.
//
// The problem. The dead must stop counting, or a second loss stops what the first one left running; and those who come back must
// count again. But while some nodes decide by the old table and others by the new one, two majorities need not overlap, and
// a shard could have two leaders.
//
// The design. Table v + 1 is one value, chosen by the voters of table v with Paxos (Lamport, "Paxos Made Simple", 2001; one
// instance for each version). Accepting it is also the end of v:
//
//   W1  Table v + 1 was accepted by a majority of the votes of v, and only one such table exists.
//   W2  A voter that accepted a successor of v neither votes nor grants a lease by v any more, and that is durable before it says
//       so. What is left of v is no majority: v decides nothing once v + 1 exists.
//   W3  Requests for votes and leases name the version by which they are counted. Only a node that has that version agrees.
//   W4  With its acceptance a voter tells the terms that it knows: for each shard the last leader that it lent a lease to, and
//       the epoch that no ballot was above. A node takes table v + 1 over together with what a majority of v knew, so it knows
//       every leader that v made, and begins no ballot with a number that v may have used.
//   W5  For the promise of the longest lease (V8 of voter.h) after taking a table over, a node votes only where the last leader cannot hold a lease by
//       the table before: its process is gone, it gave the lease up, or it is the candidate (voter.h).
//   W6  A leader keeps a lease that it holds by v until its end, whatever table it takes over meanwhile (lease.h).
//   W7  Let `full` be the table of all members, as fixed majorities would have it. Of the nodes that were up within the last
//       GoneAfter() (5 s, or two node timeouts), every set that is a majority of `full` is a majority of the table that is proposed
//       (fitting_voters.h). So are the nodes that are up.
//   W8  Who is back votes again as soon as the table can change, some tenths of a second later.
//   W9  CLUSTER FORGET unlists a node at once, but its votes count until a table without it is agreed on. A voter without slots
//       is asked to help with that first, as the others may be no majority without it.
//   W10 Only after a TAKEOVER that no quorum has confirmed does a node strike the votes of forgotten nodes from its own table. It
//       tells that table to the others once they are a majority of it. That overrules W1, and the forgotten nodes may return as a majority of
//       the old table. So the forced term and the forced table skip kForcedSkip numbers, which makes them later than any that those
//       nodes agree on, and every ping of a stranger is answered with the table. A forgotten node that reaches a survivor thus has
//       no vote and no voter that knows it: it elects no node, and follows the forced primary.
//
//   Random faults almost never need W2 and W5. fencing_rules_test.cc has the faults that do.
//
//   Why a shard never has two leaders across tables. Let H hold a lease by v, and let X be elected by v + 1. H's grants came from a
//   majority of v, so one of them came from a voter that later accepted v + 1, before it did (W1, W2). That voter told that H leads
//   (W4), and everybody who votes by v + 1 took the table over after that; it votes for another than H only that promise later, when
//   that grant is over (W5). An older table is further away still.
//
//   Why no table makes a cluster weaker than fixed majorities would. Some nodes die, others return, and those that live are a majority
//   of `full`. If each of them was up within GoneAfter() before the last table was proposed, they are a majority of that table (W7), so
//   they elect, lend leases, and agree on the next table. That holds for the table before, too, if the last one was not chosen yet: what
//   was accepted of it is finished by those that live, as they are a majority of the table that chooses it.
//
//   What cannot be had. A node that was away for longer does not count until it is back and W8 is done. Should most of the votes of the
//   others vanish right then, nothing is decided before some of them return: whether they died or serve on behind a partition, as they
//   may after so long a time, cannot be told from here. An operator who knows that they are lost lets a replica of each take over
//   (CLUSTER FAILOVER TAKEOVER) and has all nodes forget them (CLUSTER FORGET): W10.
//
// The first table replaces an electorate that follows from each node's view (topology.h); only voters with the same electorate agree.
// When. The table is replaced when it has differed from what fits (FittingVoters) for a second (0.3 s where members are only added),
// every primary was heard a moment ago, and no shard waits for a new one: a change just before an election would delay it (W5). Voters
// take turns in the order of names, so that one proposes; whoever finds a proposal unfinished finishes it, since its voters are silent by
// v. After each proposal that failed a voter waits twice as long and gives the next one twice the time, so that slow disks end neither it
// nor another's too early.
//
// Two clusters that are joined by MEET each have a table; the one with the greater version wins, and then fits soon.
//
// Pure. The record changes in memory, `persist` says when it must be stored.

#include <optional>
#include <set>

#include "engine/base/time.h"
#include "engine/cluster/view/failure_detector.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::cluster {

class VoterChange {
 public:
  // The record outlives this; the view looks into its table.
  VoterChange(Topology& view, const FailureDetector& detector, ElectionRecord& record);

  // `able`: this node hears a majority. Every 100 ms.
  ElectionActions Step(bool able, Instant now);
  ElectionActions OnPrepare(const TablePrepare& request, Instant now);
  ElectionActions OnAccept(const TableAccept& request, Instant now);
  ElectionActions OnAnswer(const TableAnswer& answer, Instant now);
  ElectionActions OnNews(const TableNews& news, Instant now);
  // A request for a vote or a lease came from a node with this version of the table.
  ElectionActions Compare(const NodeId& with, uint64_t version, Instant now);
  // W2, W3: whether this node may agree to what is counted by that version.
  bool AgreesBy(uint64_t version) const;

  // W9: proposes a table without that node at once. It may be this node.
  ElectionActions Dismiss(const NodeId& id, Instant now);
  // Proposes the table that fits without the usual delay, if this node could propose it later.
  ElectionActions ProposeNow(Instant now);
  // A table is being proposed by this node.
  bool proposes() const { return phase_ != Phase::kIdle; }
  void OnForgotten(const NodeId& id) { forgotten_.insert(id); }
  // The votes of the table that nodes have which are not listed here.
  uint32_t UnlistedVotes() const;
  // W10. Requires: UnlistedVotes() > 0.
  void StrikeUnlisted(Instant now);
  // W10: gives a struck table its version, once this node hears a majority of it. Returns true if it did.
  bool AdoptStruckTable(Instant now);
  TableNews News() const;
  // Drops the table of a cluster that this node has left. Returns true if it had one.
  bool DropTableIfAlone(Instant now);

 private:
  friend struct StateFields;
  enum class Phase : uint8_t { kIdle, kPreparing, kAccepting };

  uint64_t Next() const { return record_.voters.table.version + 1; }
  uint64_t Base() const;
  bool IsMine(uint64_t version, uint64_t base) const;
  bool IsQuiet(Instant now) const;
  bool ListensFirst(Instant now);
  bool LeavesItToOthers(Instant now);
  Duration Turn() const;
  Duration Patience() const;
  ElectionActions Begin(Instant now);
  ElectionActions Ask(Instant now);
  void Stop(Instant now);
  void Fail(Instant now);
  TableAnswer AnswerTo(const ProposalNumber& about, uint64_t version) const;
  void Learn(const TermFacts& facts);
  ElectionActions Take(VoterTable table, Instant now);

  Topology& view_;
  const FailureDetector& detector_;
  ElectionRecord& record_;

  Instant look_at_ = Instant::Past();
  std::vector<VoterTable::Entry> wanted_;  // as of the last look
  std::optional<Instant> wanted_since_;
  Instant asked_table_at_ = Instant::Past();

  Phase phase_ = Phase::kIdle;
  uint64_t round_ = 0;  // the greatest that was seen for the next version
  int failures_ = 0;    // of this node's proposals for it
  Instant began_at_;
  Instant repeat_at_;
  ProposalNumber best_accepted_;
  std::vector<VoterTable::Entry> proposed_;
  std::set<NodeId> heard_;
  std::set<NodeId> forgotten_;  // lately, and no table has dropped them since
};

}  // namespace norn::cluster
