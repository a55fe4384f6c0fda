#include "scenarios/testbed/checkers/history/reigns.h"

#include <algorithm>
#include <iterator>
#include <tuple>

namespace norn::scenarios {
namespace {

// Executors other than the first learn of the end of a reign a moment later.
constexpr int64_t kGraceNs = 10'000'000;

}  // namespace

void Reigns::Rules(NodeNumber node, uint64_t epoch, const cluster::SlotSet& slots, int64_t now_ns,
                   bool is_promotion) {
  if (EpochOf(node, now_ns) != epoch) epochs_[node][now_ns] = epoch;
  Ruling& ruling = ruling_.try_emplace(node, Ruling()).first->second;
  cluster::SlotSet had;
  for (const ReignNumber number : ruling.reigns) had |= reigns_[number].slots;
  if (had == slots) return;
  cluster::SlotSet gained = slots;
  gained -= had;
  had -= slots;
  if (!had.empty()) GiveUp(ruling, had, now_ns);
  if (gained.empty()) return;
  ruling.reigns.push_back(reigns_.size());
  of_node_[node].push_back(reigns_.size());
  reigns_.push_back({node, epoch, now_ns, kNeverNs, gained, is_promotion});
}

// Their part of each reign becomes one of its own that is over.
void Reigns::GiveUp(Ruling& ruling, const cluster::SlotSet& lost, int64_t now_ns) {
  for (const ReignNumber number : ruling.reigns) {
    if (!reigns_[number].slots.Intersects(lost)) continue;
    Reign over = reigns_[number];
    over.slots &= lost;
    over.end_ns = now_ns;
    reigns_[number].slots -= lost;
    of_node_[over.node].push_back(reigns_.size());
    reigns_.push_back(std::move(over));
  }
}

void Reigns::Ends(NodeNumber node, int64_t now_ns) {
  const auto ruling = ruling_.find(node);
  if (ruling == ruling_.end()) return;
  for (const ReignNumber number : ruling->second.reigns) reigns_[number].end_ns = now_ns;
  ruling_.erase(ruling);
}

bool Reigns::KeyMovesBetween(SlotId slot, const Reign& before, const Reign& after) const {
  return BeganWithin(key_moves_, slot, before.begin_ns, after.begin_ns);
}

bool Reigns::BeganWithin(const Moves& moves, SlotId slot, int64_t from_ns, int64_t to_ns) {
  const auto of_slot = moves.find(slot);
  return of_slot != moves.end() && std::ranges::any_of(of_slot->second, [&](int64_t at_ns) {
           return from_ns < at_ns && at_ns <= to_ns;
         });
}

std::optional<ReignNumber> Reigns::Of(NodeNumber node, SlotId slot, int64_t from_ns,
                                      int64_t to_ns) const {
  const auto of_node = of_node_.find(node);
  if (of_node == of_node_.end()) return std::nullopt;
  std::optional<ReignNumber> found;
  for (const ReignNumber number : of_node->second) {
    const Reign& reign = reigns_[number];
    const bool over = reign.end_ns != kNeverNs && reign.end_ns + kGraceNs < from_ns;
    if (over || reign.begin_ns > to_ns || !reign.slots.Contains(slot)) continue;
    if (found) return std::nullopt;
    found = number;
  }
  return found;
}

uint64_t Reigns::EpochOf(NodeNumber node, int64_t at_ns) const {
  const auto epochs = epochs_.find(node);
  if (epochs == epochs_.end()) return 0;
  const auto later = epochs->second.upper_bound(at_ns);
  return later == epochs->second.begin() ? 0 : std::prev(later)->second;
}

std::vector<ReignNumber> Reigns::Succession(SlotId slot) const {
  std::vector<ReignNumber> line;
  for (ReignNumber i = 0; i < reigns_.size(); ++i) {
    if (reigns_[i].slots.Contains(slot)) line.push_back(i);
  }
  // A primary that is cut off may take a slot with an epoch that nobody hears of (T6 of topology.h). Its successor comes after it if
  // it has outbid that epoch, or has kept the slot to the end.
  std::map<ReignNumber, uint64_t> ranks;
  for (const ReignNumber number : line) {
    const Reign& reign = reigns_[number];
    uint64_t& rank = ranks[number] = reign.epoch;
    for (const ReignNumber other : line) {
      const Reign& rival = reigns_[other];
      if (rival.begin_ns >= reign.begin_ns || rival.end_ns >= reign.end_ns) continue;
      if (reign.end_ns == kNeverNs || EpochOf(reign.node, rival.end_ns) > rival.epoch) {
        rank = std::max(rank, rival.epoch);
      }
    }
  }
  std::sort(line.begin(), line.end(), [&](ReignNumber a, ReignNumber b) {
    return std::tie(ranks.at(a), reigns_[a].begin_ns, a) <
           std::tie(ranks.at(b), reigns_[b].begin_ns, b);
  });
  return line;
}

}  // namespace norn::scenarios
