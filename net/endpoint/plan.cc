#include "net/endpoint/plan.h"

#include <memory>

#include "engine/command/shared_config_control.h"

namespace norn::net::endpoint {
namespace {

// No hook is asked about it if its keys lie in one slot.
bool IsPlainData(const CommandSpec& spec) {
  return (spec.placement == Placement::kKeys || spec.placement == Placement::kScript) &&
         !spec.Has(kAsksCluster) && !spec.Has(kPubSub);
}

Way WayOfUnclaimed(Pipeline& pipeline, const KeySlots& slots) {
  const CommandSpec& spec = pipeline.spec();
  const bool in_multi = pipeline.session().transaction.open;
  if (spec.placement == Placement::kChannels) return in_multi ? Way::kQueue : Way::kHere;
  if (spec.Has(kRunsMulti)) return in_multi ? Way::kExec : Way::kHere;
  if (slots.several) return Way::kCrossSlot;
  if (in_multi && !spec.Has(kNotQueued)) return Way::kQueue;
  if (in_multi) return Way::kHere;
  if (!slots.first) {
    if (spec.Has(kBlocking) && spec.placement == Placement::kHome) return Way::kWait;
    return NeedsData(spec) ? Way::kForward : Way::kHere;
  }
  if (spec.Has(kWatches)) return Way::kWatch;
  if (spec.Has(kPubSub)) return spec.Has(kNoScript) ? Way::kHere : Way::kForward;
  return spec.Has(kBlocking) && FindTimeout(spec, pipeline.args()) ? Way::kBlock : Way::kBySlot;
}

}  // namespace

Plan MakePlan(Pipeline& pipeline) {
  const CommandSpec* const spec = pipeline.Resolve(pipeline.args());
  pipeline.set_spec(spec);
  Plan plan;
  plan.spec = spec;
  if (spec == nullptr || !pipeline.PassesOwnGates(*spec, pipeline.command())) return plan;
  if (!pipeline.client().halt().empty() && ChangesCluster(*spec)) {
    plan.way = Way::kHalted;
    return plan;
  }
  KeySlots slots;
  slots.Add(*spec, pipeline.args(), pipeline.state().slot_rules);
  plan.slot = slots.first;
  plan.way = WayOfUnclaimed(pipeline, slots);
  const bool is_own = (spec->placement == Placement::kDispatcher && !spec->Has(kSetsDurability)) ||
                      plan.way == Way::kWait ||
                      (slots.first && !slots.several && IsPlainData(*spec));
  if (is_own) return plan;
  for (const std::unique_ptr<Hook>& hook : pipeline.hub().hooks()) {
    const Claim claim = hook->Claims(pipeline);
    if (claim == Claim::kNone) continue;
    if (claim == Claim::kSplit && pipeline.session().transaction.open) break;
    plan.way = claim == Claim::kSplit ? Way::kSplit : Way::kHook;
    if (claim == Claim::kAtPrimary) plan.way = Way::kForward;
    if (claim == Claim::kPublishes) plan.way = Way::kPublish;
    plan.hook = hook.get();
    break;
  }
  return plan;
}

std::optional<std::string_view> NewScript(Pipeline& pipeline, const Plan& plan) {
  if (plan.way == Way::kRefused || plan.way == Way::kHalted) return std::nullopt;
  const CommandSpec& spec = *plan.spec;
  const bool loads = plan.way == Way::kQueue && spec.full_name == "script|load";
  const bool evaluates =
      spec.placement == Placement::kScript && !spec.Has(kNamesScript) && !spec.Has(kCallsFunction);
  if (!loads && !evaluates) return std::nullopt;
  const std::string_view body = pipeline.args()[loads ? 2 : 1];
  return pipeline.hub().node().shared_config()->IsNewScript(body) ? std::optional(body)
                                                                  : std::nullopt;
}

}  // namespace norn::net::endpoint
