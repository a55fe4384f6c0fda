#include "scenarios/testbed/checkers/cluster/rivals.h"

#include <fmt/format.h>

#include "engine/cluster/vote/election_types.h"

namespace norn::scenarios {

Rivals FindRivals(const SeenCluster& seen, const cluster::SlotSet& assigned) {
  Rivals rivals;
  for (NodeNumber i = 0; i < seen.size(); ++i) {
    if (seen[i].view == nullptr || !seen[i].primary_with_slots) continue;
    for (NodeNumber j = i + 1; j < seen.size(); ++j) {
      if (seen[j].view == nullptr || !seen[j].primary_with_slots) continue;
      if (seen[i].cluster_name != seen[j].cluster_name) continue;
      cluster::SlotSet both = seen[i].slots;
      both &= seen[j].slots;
      // A node that moves a slot away takes no new keys of it, and its keys have gone when another claims it.
      both -= seen[i].leaving;
      both -= seen[j].leaving;
      both -= assigned;
      if (!both.empty()) rivals.emplace_back(i, j);
    }
  }
  return rivals;
}

void OneWriter::Judge(const Rivals& rivals) {
  for (const auto& [one, two] : rivals) {
    ++tally_.examined;
    if (!seen_.MayWrite(one) || !seen_.MayWrite(two)) continue;
    const bool is_one_older = seen_[one].config_epoch < seen_[two].config_epoch;
    if (MayOutlastClose(is_one_older ? one : two)) continue;
    seen_.Fail(
        tally_, one,
        fmt::format("may take writes (epoch {}), and so may node {} (epoch {}) for the same slot",
                    seen_[one].config_epoch, two, seen_[two].config_epoch));
  }
}

// A proxy has shown the voters an orderly end of links that the former primary has not closed. Its last lease may then overlap the
// successor's. With synchronous replication it must commit nothing then, which write_order.h checks by the replies.
bool OneWriter::MayOutlastClose(NodeNumber former) const {
  const NodeView& view = *seen_.view(former);
  const Duration lease = cluster::ElectionOptions::LeaseFor(view.node_timeout());
  const Duration left = view.writable_until() - seen_.host(former).node()->sim_clock().Now();
  const Instant now{seen_.now_ns()};
  return left <= lease && HappenedAt(disruptions_, former, cost::kFalseClose, now - lease);
}

// A tie is decided when one of the two yields. That one of them shows a greater epoch tells nothing yet: claims cross, both may move
// on for what the other had a moment ago, and be equal again.
void TiesGoToData::See(const Rivals& rivals) {
  for (const auto& [one, two] : rivals) {
    const bool equals = seen_[one].config_epoch == seen_[two].config_epoch;
    if (!equals || seen_[one].shard != seen_[two].shard) continue;
    ties_.try_emplace({one, two}, EqualOf(one), EqualOf(two));
  }
  for (auto at = ties_.begin(); at != ties_.end();) {
    const auto& [one, two] = at->second;
    const bool one_stays = seen_[one.node].primary_with_slots;
    if (one_stays && seen_[two.node].primary_with_slots) {
      ++at;
      continue;
    }
    Judge(one_stays ? one : two, one_stays ? two : one);
    at = ties_.erase(at);
  }
}

void TiesGoToData::Died(NodeNumber node) {
  std::erase_if(ties_, [node](const auto& tie) {
    return tie.first.first == node || tie.first.second == node;
  });
}

TiesGoToData::Equal TiesGoToData::EqualOf(NodeNumber node) const {
  const NodeView* const view = seen_.view(node);
  return {node, view == nullptr ? cluster::History() : view->self().history};
}

// A node that won votes meanwhile, or follows a third, is no longer part of the tie.
void TiesGoToData::Judge(const Equal& winner, const Equal& loser) {
  if (!seen_.Runs(winner.node) || !seen_.Runs(loser.node)) return;
  const cluster::ClusterNode& stays = seen_.view(winner.node)->self();
  const cluster::ClusterNode& yields = seen_.view(loser.node)->self();
  if (!stays.is_primary() || stays.history.reign != winner.had.reign) return;
  if (!yields.is_primary() && yields.primary != stays.id) return;
  ++tally_.examined;
  if (stays.history.reign > loser.had.reign || stays.history.offset >= loser.had.offset) return;
  seen_.Fail(tally_, winner.node,
             fmt::format("stays with offset {}; node {} of the same epoch had {}",
                         stays.history.offset, loser.node, loser.had.offset));
}

}  // namespace norn::scenarios
