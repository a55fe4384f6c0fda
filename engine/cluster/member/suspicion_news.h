#pragma once
// Who hears of this node's suspicions, and of verdicts.
//
// In a small cluster all count the votes about a suspect, else those who would replace it and the next few in order of their
// names, so that N observers of K suspects say N * K things and not N * N * K. Whoever reaches the verdict tells all. Nobody depends
// on it: suspicions are in the full beats too.
//
// Pure; executor 0.

#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/member/member_context.h"
#include "engine/cluster/member/speaker.h"

namespace norn::cluster {

class SuspicionNews {
 public:
  SuspicionNews(MemberContext& context, Peers& peers, Speaker& speaker)
      : context_(context), peers_(peers), speaker_(speaker) {}

  // Told with the next Step; those of one moment travel together.
  void OnSuspected(const NodeId& id) { suspected_.push_back(id); }
  void OnCleared(const NodeId& id) { cleared_.push_back(id); }
  bool waits() const { return !suspected_.empty() || !cleared_.empty(); }
  // What is new, and now and then all of it: a judge may have changed, a link been lost.
  void Step(Instant now);
  void TellVerdicts(const std::vector<NodeId>& failed);
  // Whoever was down, or had no link, when a verdict was told heard nothing of it. Once it suspects the node itself it is told;
  // only as long as this node has no sign of life either, so that a verdict that is about to be undone is not spread.
  void TellWhatIsKnown(const NodeId& to, const std::vector<NodeId>& suspected, Instant now);

 private:
  friend struct StateFields;
  std::vector<NodeId> JudgesOf(const NodeId& suspect) const;

  MemberContext& context_;
  Peers& peers_;
  Speaker& speaker_;
  std::vector<NodeId> suspected_;
  std::vector<NodeId> cleared_;
  Instant retell_at_ = Instant::Past();
};

}  // namespace norn::cluster
