#pragma once
// CloneGuard: keeps a node id to one process (M1 of member.h).
//
// A node that is started on a copy of another's files has the same id, votes and data id. To the
// other nodes it looks like a node that has restarted at a new address. They tell the two apart by
// asking the process that they know: while that one answers, the newcomer is a clone. Until the
// answer, nothing on the newcomer's links is read. A clone is told what it is, and exits.
//
// A newcomer is admitted at once if the links of the known process have ended, and otherwise when
// that process has been silent for kPatience. So a clone that starts while the original is cut off
// is taken for it. Voters then still keep their promises to the original (V2 of vote/voter.h).
//
// Pure; executor 0.

#include <cstdint>
#include <map>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/bus/norn_words.h"
#include "engine/cluster/member/peers.h"
#include "engine/cluster/member/speaker.h"

namespace norn::cluster {

class CloneGuard {
 public:
  // Longer than a busy node takes to send its first sign of life.
  static constexpr Duration kPatience = FailureDetector::kSignOfLifeIntervalMax * 3;

  CloneGuard(MemberContext& context, LinkTable<Link>& links, Peers& peers, Speaker& speaker)
      : context_(context), links_(links), peers_(peers), speaker_(speaker) {}

  // Tells whether the process at the other end of `link` is taken for `peer`. If not, the link is
  // held until it is closed. Closes only other links.
  bool Admits(Link& link, Peer& peer, Instant now);
  // Repeats the probes, and admits the newcomers of processes that are gone or silent.
  void Step(Instant now);
  void OnProbe(LinkId link, const NodeId& from, const ProcessProbe& probe, Instant now);
  void OnNotice(const NodeId& from) { told_by_ = from; }

  // Returns the member that has found this process to be a clone; empty if none has.
  const NodeId& told_by() const { return told_by_; }
  // Returns how often this process has told another that it is a clone.
  uint64_t refused() const { return refused_; }

 private:
  friend struct StateFields;
  struct Probe {
    uint64_t nonce = 0;
    Instant began = {};
    std::vector<LinkId> held = {};  // the newcomer's links
  };

  std::vector<LinkId> LinksOfKnownProcess(const Peer& peer) const;
  bool MayStillRun(const Peer& peer, Instant asked_at, Instant now) const;
  void Ask(const Peer& peer, const Probe& probe);
  void ForgetProcess(Peer& peer, Instant now);
  void DropHeldLinks(const Probe& probe, Instant now);
  void Refuse(const NodeId& id, const Probe& probe, Instant now);

  MemberContext& context_;
  LinkTable<Link>& links_;
  Peers& peers_;
  Speaker& speaker_;
  std::map<NodeId, Probe> probes_;
  NodeId told_by_;
  uint64_t refused_ = 0;
};

}  // namespace norn::cluster
