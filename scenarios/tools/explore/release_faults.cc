#include "scenarios/tools/explore/release_faults.h"

#include <string>
#include <vector>

#include "scenarios/testbed/spec/release_names.h"

namespace norn::scenarios {

std::span<const KnownFault> KnownFaults() {
  static const std::vector<KnownFault> kFaults = {};
  return kFaults;
}

Scenario WithoutKnownFaults(Scenario scenario, std::span<const KnownFault> faults) {
  for (const std::string& release : ReleasesOf(scenario)) {
    for (const KnownFault& fault : faults) {
      if (!IsReleaseBefore(release, fault.fixed_in)) continue;
      std::erase_if(scenario.drill.steps, [&](const std::string& line) {
        return fault.is_caused_by(ParseStep(line).value(), scenario);
      });
    }
  }
  return scenario;
}

}  // namespace norn::scenarios
