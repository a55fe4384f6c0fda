#include "scenarios/testbed/operations/steps/firewall.h"

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "scenarios/testbed/operations/steps/true_state.h"

namespace norn::scenarios::workloads {

bool RaiseFirewall(Stage& stage, faults::Wires& wires, const ScriptStep& step) {
  Site& site = stage.site;
  const std::array ends = {step.node, step.other % site.nodes()};
  const bool is_of_bus = step.words.size() > 2;
  if (ends[0] == ends[1] || (is_of_bus && !site.is_cluster()))
    return stage.Idle("there is no such link");
  const std::array verdicts = {VerdictNamed(step.words[0]), VerdictNamed(step.words[1])};
  std::array<Disruption*, 2> disruptions = {};
  std::vector<faults::Wires::Id> rules;
  site.Outside([&] {
    for (size_t end = 0; end < ends.size(); ++end) {
      // The other end reads an orderly end of a link that this end has not closed.
      const bool looks_closed = verdicts[1 - end] == sim::Verdict::kClose;
      disruptions[end] = &stage.Begin(
          ends[end], cost::kAbsence | (looks_closed ? cost::kFalseClose : cost::kNothing));
    }
    for (size_t end = 0; end < ends.size(); ++end) {
      if (!verdicts[end]) continue;
      rules.push_back(wires.Add(
          {{site.host(ends[end]).node()->index(), site.host(ends[1 - end]).node()->index()}},
          {.blocked = true,
           .verdict = *verdicts[end],
           .port = static_cast<uint16_t>(is_of_bus ? kBusPort : 0)}));
    }
  });
  site.Sleep(step.lasts);
  const bool was_met =
      std::ranges::any_of(rules, [&](faults::Wires::Id rule) { return wires.Met(rule).held > 0; });
  site.Outside([&] {
    for (const faults::Wires::Id rule : rules) wires.Remove(rule);
  });
  for (Disruption* const disruption : disruptions) {
    AwaitRetransmissions(site, disruption->node);
    disruption->ended = site.Now();
  }
  return was_met;
}

bool SuspendMachine(Stage& stage, faults::Wires& wires, size_t node,
                    const std::function<bool()>& pause) {
  Site& site = stage.site;
  if (RunningView(site, node) == nullptr) return stage.Idle("no node of a cluster runs there");
  const sim::NodeIndex own = site.host(node).node()->index();
  faults::Wires::Id silence = 0;
  Disruption* disruption = nullptr;
  site.Outside([&] {
    disruption = &stage.Begin(node, cost::kAbsence);
    faults::Directions all;
    for (const auto& machine : site.world().nodes()) {
      if (machine->index() != own) faults::AddBothWays(own, machine->index(), &all);
    }
    silence = wires.Add(all, {.blocked = true});
  });
  const bool has_paused = pause();
  site.Outside([&] { wires.Remove(silence); });
  AwaitRetransmissions(site, node);
  disruption->ended = site.Now();
  return has_paused;
}

}  // namespace norn::scenarios::workloads
