#include "engine/cluster/member/forgotten_watch.h"

namespace norn::cluster {

void ForgottenWatch::OnHeartbeat(const NodeId& from, bool knows_this_node) {
  if (knows_this_node) {
    unaware_.erase(from);
  } else {
    unaware_.insert(from);
  }
}

void ForgottenWatch::Update(const Topology& view, const FailureDetector& detector, Instant now) {
  std::erase_if(unaware_, [&view](const NodeId& id) { return view.Find(id) == nullptr; });
  unaware_voter_ = NodeId();
  // Before the first voter table the cluster still forms, and its nodes have yet to meet.
  if (unaware_.empty() || view.voters().electorate().table == 0) return outvoted_since_.reset();

  uint32_t unaware_votes = 0;
  uint32_t other_votes = 0;
  for (const auto& [id, node] : view.nodes()) {
    const uint32_t votes = view.voters().VotesOf(node);
    if (votes > 0 && unaware_.contains(id)) {
      unaware_votes += votes;
      unaware_voter_ = id;
    } else if (&node == &view.self() || detector.Hears(id, now)) {
      other_votes += votes;
    }
  }
  if (unaware_votes <= other_votes) return outvoted_since_.reset();
  outvoted_since_ = outvoted_since_.value_or(now);
}

}  // namespace norn::cluster
