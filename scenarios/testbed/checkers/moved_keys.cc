// `moved_keys_equal`: at the moment when a primary takes slots that their source still holds back, both have the same keys in them.
// Keys with a TTL are left out, since either node may have expired them.

#include <fmt/format.h>
#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>
#include <vector>
#include "scenarios/testbed/checkers/checker.h"

namespace norn::scenarios {
namespace {

class MovedKeysChecker final : public Checker {
 public:
  using Checker::Checker;

  void OnStep() override {
    const SeenCluster& seen = context_.observer.seen();
    if (std::exchange(changes_, context_.observer.changes()) == context_.observer.changes()) return;
    for (NodeNumber node = 0; node < seen.size(); ++node) {
      const NodeView* const view = seen.view(node);
      const Claim claim{
          .life = seen.host(node).deaths(),
          .is_primary = view != nullptr && view->self().is_primary(),
          .slots = seen[node].primary_with_slots ? seen[node].slots : cluster::SlotSet()};
      const Claim& before = claims_[node];
      if (claim.is_primary && before.is_primary && claim.life == before.life &&
          claim.slots != before.slots)
        CompareWithSources(node, claim.slots - before.slots);
      claims_[node] = claim;
    }
  }

 private:
  struct Claim {
    uint32_t life = 0;
    bool is_primary = false;
    cluster::SlotSet slots;
  };

  void CompareWithSources(NodeNumber target, const cluster::SlotSet& gained) const {
    const SeenCluster& seen = context_.observer.seen();
    for (NodeNumber source = 0; source < seen.size(); ++source) {
      if (source == target || seen.view(source) == nullptr || !seen[source].primary_with_slots)
        continue;
      const cluster::SlotSet moved = (gained & seen.view(source)->held() & seen[source].slots) -
                                     context_.observer.commands().AssignedSlots();
      if (moved.empty() || MayDiffer(source) || MayDiffer(target)) continue;
      const std::optional<KeyDigests> sent = seen.host(source).server()->DigestsOfSlots(moved);
      const std::optional<KeyDigests> taken = seen.host(target).server()->DigestsOfSlots(moved);
      if (!sent || !taken) continue;
      KeyDigests different;
      std::ranges::set_symmetric_difference(*sent, *taken,
                                            std::inserter(different, different.end()));
      context_.Examine(
          CheckId::kMovedKeysEqual,
          different.empty()
              ? ""
              : fmt::format(
                    "node{} takes slots from node{}, and {} keys differ, first in database {}",
                    target, source, different.size(), different.begin()->first));
    }
  }

  // It was flushed a moment ago, or another node leads its shard.
  bool MayDiffer(NodeNumber node) const {
    return context_.observer.allowances().ForNode(cost::kKeys | cost::kRuin, node,
                                                  context_.world.now()) ||
           context_.observer.LeaderOf(node) != node;
  }

  uint64_t changes_ = 0;
  std::vector<Claim> claims_{context_.hosts.size()};
};

}  // namespace

std::unique_ptr<Checker> MakeMovedKeysChecker(const CheckerContext& context) {
  return std::make_unique<MovedKeysChecker>(context);
}

}  // namespace norn::scenarios
