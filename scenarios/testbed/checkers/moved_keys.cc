// `moved_keys_equal`: a primary that takes slots in one piece has the keys that their source had when it gave them up.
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
          .slots = seen[node].primary_with_slots ? seen[node].slots : cluster::SlotSet(),
          .held = view != nullptr ? view->held() : cluster::SlotSet()};
      const Claim& before = claims_[node];
      if (claim.slots != before.slots) {
        const bool stays_primary =
            claim.is_primary && before.is_primary && claim.life == before.life;
        const cluster::SlotSet gained = claim.slots - before.slots;
        for (const Grant& grant : grants_) {
          if (stays_primary && grant.source != node && grant.slots.IsSubsetOf(gained))
            Compare(grant, node);
        }
        std::erase_if(grants_,
                      [&gained](const Grant& grant) { return grant.slots.Intersects(gained); });
        if (stays_primary) NoteGrant(node, (before.slots - claim.slots) & before.held);
      }
      claims_[node] = claim;
    }
  }

 private:
  struct Claim {
    uint32_t life = 0;
    bool is_primary = false;
    cluster::SlotSet slots;
    cluster::SlotSet held;  // their clients wait for the end of a move
  };

  struct Grant {
    NodeNumber source = 0;
    cluster::SlotSet slots;
    KeyDigests keys;
    Instant at;
  };

  void NoteGrant(NodeNumber source, const cluster::SlotSet& slots) {
    if (slots.empty()) return;
    std::optional<KeyDigests> keys = context_.hosts[source]->server()->DigestsOfSlots(slots);
    if (keys) grants_.push_back({source, slots, *std::move(keys), context_.world.now()});
  }

  void Compare(const Grant& grant, NodeNumber target) const {
    const std::optional<KeyDigests> taken =
        context_.hosts[target]->server()->DigestsOfSlots(grant.slots);
    const auto was_flushed = [&](NodeNumber node) {
      return context_.observer.allowances().ForNode(cost::kKeys | cost::kRuin, node, grant.at);
    };
    if (!taken || was_flushed(grant.source) || was_flushed(target)) return;
    // A successor that takes the slots back may lack the source's last writes, which is for loss_model to check.
    if (context_.observer.seen()[target].shard == context_.observer.seen()[grant.source].shard)
      return;
    KeyDigests different;
    std::ranges::set_symmetric_difference(grant.keys, *taken,
                                          std::inserter(different, different.end()));
    context_.Examine(
        CheckId::kMovedKeysEqual,
        different.empty()
            ? ""
            : fmt::format(
                  "node{} takes slots from node{}, and {} keys differ, first in database {}",
                  target, grant.source, different.size(), different.begin()->first));
  }

  uint64_t changes_ = 0;
  std::vector<Grant> grants_;
  std::vector<Claim> claims_{context_.hosts.size()};
};

}  // namespace

std::unique_ptr<Checker> MakeMovedKeysChecker(const CheckerContext& context) {
  return std::make_unique<MovedKeysChecker>(context);
}

}  // namespace norn::scenarios
