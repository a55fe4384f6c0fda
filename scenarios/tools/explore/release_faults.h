#pragma once
// The faults that earlier releases are known to fail. A drawn scenario with such a release omits them, and keeps all its checks.
// Otherwise the old bugs would hide new ones.

#include <span>
#include <string_view>

#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios {

struct KnownFault {
  std::string_view fixed_in;  // the first release without the bug
  bool (*is_caused_by)(const ScriptStep&, const Scenario&);
};

// Returns the known faults of the releases in ci/releases.txt.
std::span<const KnownFault> KnownFaults();

// Removes the steps and options that one of the scenario's releases is known to fail.
Scenario WithoutKnownFaults(Scenario scenario, std::span<const KnownFault> faults = KnownFaults());

// Tells whether the last release lacks that option.
bool IsNewOption(std::string_view name);

}  // namespace norn::scenarios
