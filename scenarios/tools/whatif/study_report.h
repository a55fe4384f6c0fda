#pragma once
// A study for a terminal, for programs, for a CI service, and as a page. All four say the same.

#include <string>

#include "scenarios/tools/whatif/study.h"

namespace norn::scenarios {

std::string StudyText(const Study& study);
std::string StudyJson(const Study& study);
std::string StudyJunit(const Study& study);

// The run that a page links to: the first with a problem, else the longest outage. Requires trials.
Trial ShownTrial(const Finding& finding);
// It links to NAME-SEED.toml of each shown trial and, with `run_pages`, to NAME-SEED.html.
std::string StudyPage(const Study& study, bool run_pages);

}  // namespace norn::scenarios
