#pragma once
// The seeds of one `norn-sim run`, with their outages and losses: for people, and as JSON.

#include <string>
#include <vector>

#include "scenarios/tools/campaign/campaign_state.h"

namespace norn::scenarios {

// A line or two for the end of the summary.
std::string RunFiguresText(const std::vector<FinishedRun>& runs);
// `problems`: what fails the run beside its seeds. A figure that a seed did not measure is null.
std::string RunJson(const Scenario& scenario, const std::vector<FinishedRun>& runs,
                    const std::vector<std::string>& problems);

}  // namespace norn::scenarios
