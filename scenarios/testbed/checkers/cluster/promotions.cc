#include "scenarios/testbed/checkers/cluster/promotions.h"

#include <fmt/format.h>
#include <algorithm>

namespace norn::scenarios {
namespace {

// Voters wait longer than this for later data to come back (V6 of voter.h).
constexpr int64_t kOutlivedNs = 5'000'000'000;

bool ReachesAnotherNode(const SeenCluster& seen, NodeNumber node) {
  for (NodeNumber other = 0; other < seen.size(); ++other) {
    if (other != node && seen.Passes(node, other, Duration{kOutlivedNs})) return true;
  }
  return false;
}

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

void BestPromotions::Judge(NodeNumber winner) {
  if (losses_.IsForced(winner)) return;
  const int64_t now_ns = seen_.now_ns();
  data_.See(winner, seen_.host(winner).data(), {}, now_ns);
  for (NodeNumber i = 0; i < seen_.size(); ++i) {
    if (i == winner || seen_[i].shard != seen_[winner].shard) continue;
    if (const NodeView* const view = seen_.view(i);
        view != nullptr && died_in_reign_[i] > data_.PlaceOf(winner).reign) {
      // It is back, and its files lack the later term that it had.
      const cluster::History& history = view->self().history;
      if (!history.has_data || history.reign < died_in_reign_[i]) losses_.Outlives(winner);
    }
    // The votes may have been given before a node came back.
    if (seen_.Runs(i) && seen_[i].born_ns <= now_ns - DataBook::kToldAfterNs) {
      Compare(winner, i);
      if (ReachesAnotherNode(seen_, i)) continue;
    }
    const bool later = died_in_reign_[i] > data_.PlaceOf(winner).reign;
    if (later && seen_[i].died_ns + kOutlivedNs < now_ns) losses_.Outlives(winner);
  }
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
