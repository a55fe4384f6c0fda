#include "scenarios/tools/explore/release_faults.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "scenarios/testbed/spec/release_names.h"
#include "scenarios/tools/explore/settings.h"

namespace norn::scenarios {
namespace {

// A refused connection counts as the death of the process, so two primaries write.
bool RefusesConnections(const ScriptStep& step, const Scenario& /*scenario*/) {
  return step.act == Act::kFirewall && std::ranges::any_of(step.words, [](const std::string& word) {
           return word == "reset" || word == "reject" || word == "close";
         });
}

// A primary asks for its lease only on links that it has made.
bool ClosesBusPort(const ScriptStep& step, const Scenario& /*scenario*/) {
  return step.act == Act::kFirewall && step.words.back() == "bus";
}

// A clone is taken for its original.
bool StartsClone(const ScriptStep& step, const Scenario& /*scenario*/) {
  return step.act == Act::kClone;
}

constexpr auto kKnownFaults = std::to_array<KnownFault>({
    {"0.8.0", RefusesConnections},
    {"0.8.0", ClosesBusPort},
    {"0.8.0", StartsClone},
});

// The idle timeout closes the main connection of a dual channel sync that waits for its snapshot.
void OmitTimeoutBesideDualChannel(Scenario* scenario) {
  if (OptionOf(*scenario, "dual-channel-replication-enabled") != "yes") return;
  std::erase_if(scenario->node.options,
                [](const OptionChoice& option) { return option.name == "timeout"; });
}

}  // namespace

std::span<const KnownFault> KnownFaults() { return kKnownFaults; }

Scenario WithoutKnownFaults(Scenario scenario, std::span<const KnownFault> faults) {
  for (const std::string& release : ReleasesOf(scenario)) {
    if (IsReleaseBefore(release, "0.8.0")) OmitTimeoutBesideDualChannel(&scenario);
    for (const KnownFault& fault : faults) {
      if (!IsReleaseBefore(release, fault.fixed_in)) continue;
      std::erase_if(scenario.drill.steps, [&](const std::string& line) {
        return fault.is_caused_by(ParseStep(line).value(), scenario);
      });
    }
  }
  return scenario;
}

bool IsNewOption(std::string_view name) { return name == "aside-max-size"; }

}  // namespace norn::scenarios
