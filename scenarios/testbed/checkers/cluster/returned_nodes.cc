#include "scenarios/testbed/checkers/cluster/returned_nodes.h"

#include <algorithm>
#include <vector>

#include "engine/base/check.h"

namespace norn::scenarios {
namespace {

constexpr Duration kContactPeriod = Duration::Millis(1);
// A slower link counts as cut.
constexpr Duration kContactLatencyMax = Duration::Millis(100);

Duration ApartAfterContact(const NodeView& view) {
  return view.node_timeout() * 2 + Duration::Seconds(1);
}

}  // namespace

void ReturnedNodes::BeginRecovery(const std::set<NodeNumber>& lost,
                                  const std::set<NodeNumber>& survivors) {
  CHECK(!HasBegun());
  lost_ = lost;
  survivors_ = survivors;
  recovers_ = true;
  for (const NodeNumber node : lost) forgotten_[node] = {.unreached_at = Instant{seen_.now_ns()}};
}

void ReturnedNodes::Look() {
  const Instant now{seen_.now_ns()};
  if (forgotten_.empty() || now < due_at_) return;
  due_at_ = now + kContactPeriod;
  for (auto entry = forgotten_.begin(); entry != forgotten_.end();) {
    const NodeNumber node = entry->first;
    Forgotten& state = entry->second;
    bool reaches = false;
    bool is_known = false;
    for (const NodeNumber survivor : survivors_) {
      if (recovers_ || !seen_.Reaches(node, survivor, kContactLatencyMax)) continue;
      reaches = true;
      is_known |= seen_.view(survivor)->Find(seen_[node].id) != nullptr;
    }
    if (!reaches) state.unreached_at = now;
    state.apart = !reaches || now - state.unreached_at <= ApartAfterContact(*seen_.view(node));
    entry = is_known && !state.apart ? forgotten_.erase(entry) : std::next(entry);
  }
}

bool ReturnedNodes::IsApart(NodeNumber node) const {
  const auto entry = forgotten_.find(node);
  return entry != forgotten_.end() && entry->second.apart;
}

bool ReturnedNodes::HasOwnMajority(NodeNumber node) const {
  const NodeView* const view = seen_.view(node);
  if (view == nullptr || !IsApart(node)) return false;
  std::set<cluster::NodeId> apart;
  for (const auto& [other, state] : forgotten_) {
    if (state.apart) apart.insert(seen_[other].id);
  }
  // The first news may be the survivors' voter table, in which the lost nodes have no votes. An earlier lease then still runs.
  if (view->VotesOf(view->self()) == 0) return apart.size() == lost_.size();
  return view->VotesOf(apart) >= view->electorate().quorum();
}

Rivals ReturnedNodes::ForOneWriter(Rivals rivals) const {
  std::erase_if(rivals, [this](const auto& pair) {
    return (IsSurvivor(pair.first) && HasOwnMajority(pair.second)) ||
           (IsSurvivor(pair.second) && HasOwnMajority(pair.first));
  });
  return rivals;
}

Rivals ReturnedNodes::ForTies(Rivals rivals) const {
  std::erase_if(rivals, [this](const auto& pair) {
    return (IsSurvivor(pair.first) && forgotten_.contains(pair.second)) ||
           (IsSurvivor(pair.second) && forgotten_.contains(pair.first));
  });
  return rivals;
}

}  // namespace norn::scenarios
