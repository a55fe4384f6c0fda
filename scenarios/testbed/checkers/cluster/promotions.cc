#include "scenarios/testbed/checkers/cluster/promotions.h"

#include <fmt/format.h>

namespace norn::scenarios {
namespace {

// Voters wait longer than this for the data of a later term, even if its primary lost them a node timeout earlier (V6 of voter.h).
constexpr Duration kLaterTermAwaited = Duration::Seconds(4);

}  // namespace

void BackedPromotions::Judge(const Sighting& winner) {
  const cluster::Electorate& electorate = winner.view->electorate();
  if (!electorate.norn_rules) return;
  ++tally_.examined;
  const SeenNode& node = seen_[winner.node];
  // CLUSTER BUMPEPOCH during an election leaves the winner with a config epoch above its ballot, which is its term.
  const auto term = winner.view->reigns().find(node.shard);
  const auto promise = winner.view->promises().find(node.shard);
  const bool stood = term != winner.view->reigns().end() &&
                     promise != winner.view->promises().end() &&
                     promise->second == cluster::ShardPromise{term->second, node.id};
  const uint64_t ballot = stood ? term->second : node.config_epoch;
  const uint32_t votes = winner.view->VotesOf(votes_.VotersOf({node.shard, ballot}, node.id));
  if (votes >= electorate.quorum()) return;
  seen_.Fail(tally_, winner.node,
             fmt::format("took its shard over with epoch {} and {} of {} votes", node.config_epoch,
                         votes, electorate.size));
}

void CopiedPromotions::Judge(NodeNumber winner) {
  ++tally_.examined;
  if (!copies_.HasOthersData(winner, seen_[winner].shard)) return;
  seen_.Fail(tally_, winner, "took over a shard of which it had copied nothing yet");
}

void BestPromotions::See(NodeNumber node) {
  const cluster::ClusterNode& self = seen_.view(node)->self();
  terms_[node] = self.history.reign;
  if (seen_.Runs(node) && seen_[node].primary_with_slots && self.hears_quorum &&
      seen_.HoldsLease(node))
    leaders_[self.shard] = {node, terms_[node], seen_.host(node).deaths(), Instant{seen_.now_ns()}};
}

void BestPromotions::Judge(NodeNumber winner) {
  const Instant now{seen_.now_ns()};
  if (HappenedAt(disruptions_, winner, cost::kNoWait | cost::kOverrules, now - kManualFailoverMax))
    return;
  data_.See(winner, seen_.host(winner).data(), {}, now.ns);
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    // The votes may have been given before a node came back.
    if (i != winner && seen_[i].shard == seen_[winner].shard && seen_.Runs(i) &&
        seen_[i].born_ns <= now.ns - DataBook::kToldAfterNs)
      Compare(winner, i);
  }
  CompareTerms(winner, leaders_[seen_[winner].shard]);
}

// Data of an earlier term waits for a primary that is down or cut off. One that has restarted may have told that it lost its term.
void BestPromotions::CompareTerms(NodeNumber winner, const Leader& leader) {
  const Instant now{seen_.now_ns()};
  const ServerHost& host = seen_.host(leader.node);
  const bool has_restarted = host.deaths() > leader.deaths + (host.server() == nullptr ? 1 : 0);
  const NodeView& view = *seen_.view(winner);
  if (leader.seen_at < now - kLaterTermAwaited || leader.node == winner || has_restarted ||
      seen_.Reaches(winner, leader.node, kLaterTermAwaited) || !view.electorate().norn_rules ||
      view.SyncSetOf(seen_[winner].shard) != nullptr ||
      AnyAppliesSince(disruptions_, cost::kMending | cost::kRuin | cost::kApart, leader.seen_at))
    return;
  ++tally_.examined;
  if (terms_[winner] >= leader.term) return;
  seen_.Fail(
      tally_, winner,
      fmt::format("took its shard over with data of term {}, {:.3f} s after node {} led in "
                  "term {}",
                  terms_[winner], (now - leader.seen_at).seconds(), leader.node, leader.term));
}

// All nodes knew what a sibling had a moment ago. A primary that holds its writes back has nothing that is still on its way.
void BestPromotions::Compare(NodeNumber winner, NodeNumber sibling) {
  const int64_t now_ns = seen_.now_ns();
  // It did not pause for another node, at its own side of a partition.
  const bool near = data_.LastApartNs(sibling, winner) < now_ns - DataBook::kToldAfterNs;
  const bool paused = near && seen_[sibling].primary_with_slots && seen_.view(sibling)->paused();
  if (paused) data_.See(sibling, seen_.host(sibling).data(), {}, now_ns);
  // Voters do not compare the members of an in-sync set (V7 of voter.h). loss_model checks that the winner has what was acknowledged.
  if (!paused && seen_.view(winner)->SyncSetOf(seen_[winner].shard) != nullptr) return;
  if (!paused && !data_.WasKnown(sibling, winner, now_ns)) return;
  ++tally_.examined;
  const DataBook::Place won = data_.PlaceOf(winner);
  const DataBook::Place had = paused ? data_.PlaceOf(sibling) : data_.KnownPlaceOf(sibling, now_ns);
  // Both may since have copied a primary that started again with less.
  if (!had.IsMoreThan(won) || data_.PlaceOf(sibling) == won) return;
  seen_.Fail(
      tally_, winner,
      fmt::format("took its shard over with offset {} of history {:.8} of reign {}; node {}{} had "
                  "{} of {:.8} of {}",
                  won.offset, won.history, won.reign, sibling,
                  paused ? ", which waited for it," : "", had.offset, had.history, had.reign));
}

}  // namespace norn::scenarios
