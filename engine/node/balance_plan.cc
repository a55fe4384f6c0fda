#include "engine/node/balance_plan.h"

#include <algorithm>
#include <numeric>
#include <vector>

namespace norn {
namespace {

// A smaller difference between two executors is not worth a move.
constexpr uint32_t kLoadGapMin = 250;

bool IsOverloaded(const ExecutorLoad& load) { return load.now >= kOverload; }

// Pairs the n-th overloaded executor with the n-th least loaded one (P1), and halves their difference.
MovePlan PlanSpreading(std::span<const ExecutorLoad> loads, uint32_t self) {
  std::vector<uint32_t> by_load(loads.size());
  std::iota(by_load.begin(), by_load.end(), 0U);
  std::ranges::stable_sort(by_load, {}, [&](uint32_t i) { return loads[i].now; });
  const uint32_t to = by_load[std::ranges::count_if(loads.first(self), IsOverloaded)];
  const uint32_t own = loads[self].now;
  if (loads[to].now + kLoadGapMin > own) return {};
  return {.to = to, .share = (own - loads[to].now) * kPermille / (2 * own)};
}

// Packs whole executors into the first one with room. Executor 0 is always a choice: the journal is there, so its writes need no post.
MovePlan PlanGathering(std::span<const ExecutorLoad> loads, uint32_t self) {
  std::vector<uint32_t> received(loads.size());
  for (auto from = static_cast<uint32_t>(loads.size()) - 1; from >= self && from > 0; --from) {
    if (!loads[from].steady || IsOverloaded(loads[from]) || received[from] > 0) continue;
    const uint32_t moved = std::max(loads[from].recent, 1U);
    for (uint32_t to = 0; to < from; ++to) {
      if ((to > 0 && !loads[to].steady) || IsOverloaded(loads[to])) continue;
      if (loads[to].recent + received[to] + moved > loads[to].room()) continue;
      if (from == self) return {.to = to, .share = kPermille};
      received[to] += moved;
      break;
    }
  }
  return {};
}

}  // namespace

MovePlan PlanMoves(std::span<const ExecutorLoad> loads, uint32_t self) {
  return IsOverloaded(loads[self]) ? PlanSpreading(loads, self) : PlanGathering(loads, self);
}

uint32_t PlanPlacement(std::span<const ExecutorLoad> loads) {
  const auto load_of = [](const ExecutorLoad& load) {
    return std::max(load.now, load.recent) + load.expected;
  };
  const auto has_room = [&](const ExecutorLoad& load) { return load_of(load) < kPlacementLoadMax; };
  // Executor 0 accepts the connection, so it is awake.
  if (has_room(loads[0])) return 0;
  auto found = std::ranges::find_if(
      loads, [&](const ExecutorLoad& load) { return load.steady && has_room(load); });
  if (found == loads.end()) found = std::ranges::find_if(loads, has_room);
  if (found == loads.end()) found = std::ranges::min_element(loads, {}, load_of);
  return static_cast<uint32_t>(found - loads.begin());
}

}  // namespace norn
