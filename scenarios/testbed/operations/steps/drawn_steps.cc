#include "scenarios/testbed/operations/steps/drawn_steps.h"

#include <fmt/format.h>

#include <string>

namespace norn::scenarios::workloads {
namespace {

// A plan gives some kinds no length, such as `half_open` and `io_error`. The step ends them after this.
constexpr Duration kDefaultFaultLength = Duration::Seconds(2);

void AddOrders(Site& site, std::vector<DrawnStep>* steps) {
  const ClusterSection& cluster = site.scenario().cluster;
  Prng prng = site.world().PrngOf("periodic orders");
  const auto any = [&] { return prng.Below(kStepNumberMax); };
  // `line` gets the node, and returns a step without its time.
  const auto repeat = [&](const Range& every, const auto& line) {
    for (int64_t at = every.Draw(prng); every.high > 0 && at < site.scenario().duration_ns;
         at += std::max<int64_t>(every.Draw(prng), Duration::Millis(1).ns)) {
      steps->push_back({ParseStep("0s " + line(any())).value()});
      steps->back().step.at = Duration::Nanos(at);
    }
  };
  repeat(cluster.failover_every_ns, [&](uint64_t node) {
    const bool takeover = prng.Between(0, 99) < cluster.takeover_percent;
    const std::string_view mode = takeover ? "TAKEOVER" : prng.OneIn(3) ? "FORCE" : "";
    return fmt::format("send {} CLUSTER FAILOVER {}", node, mode);
  });
  repeat(cluster.membership_every_ns,
         [&](uint64_t node) { return fmt::format("forget {}", node); });
  repeat(cluster.move_every_ns, [&](uint64_t node) {
    return fmt::format("send {} CLUSTER REPLICATE $id({})", node, any());
  });
  repeat(cluster.bump_every_ns,
         [&](uint64_t node) { return fmt::format("send {} CLUSTER BUMPEPOCH", node); });
  repeat(cluster.reshard_every_ns,
         [&](uint64_t node) { return fmt::format("move {} {} 20ms", node, any()); });
  repeat(cluster.migrate_slots_every_ns, [&](uint64_t node) {
    const uint64_t tag = any();
    return fmt::format(
        "send {0} CLUSTER MIGRATESLOTS SLOTSRANGE $slot({1}) $slot({1}) NODE $id({2})", node, tag,
        any());
  });
}

}  // namespace

std::vector<DrawnStep> AllSteps(Site& site) {
  std::vector<DrawnStep> steps;
  for (const std::string& line : site.scenario().drill.steps) {
    steps.push_back({ParseStep(line).value()});
  }
  for (const faults::PlannedFault& fault : site.settings().plan) {
    const bool has_length = kFaultRows[static_cast<size_t>(fault.kind)].lasts;
    steps.push_back({{.at = fault.at,
                      .act = Act::kFault,
                      .node = faults::PickOf(fault.target, site.nodes()),
                      .lasts = has_length ? fault.lasts : kDefaultFaultLength,
                      .fault = fault.kind},
                     fault});
  }
  if (site.is_cluster()) AddOrders(site, &steps);
  return steps;
}

}  // namespace norn::scenarios::workloads
