#pragma once
// A study for a terminal, for programs, for a CI service, and as a page. All four say the same.

#include <span>
#include <string>

#include "scenarios/tools/whatif/study.h"

namespace norn::scenarios {

std::string StudyText(const Study& study);
std::string StudyJson(const Study& study);
// A suite for each.
std::string StudyJunit(std::span<const Study> studies);
inline std::string StudyJunit(const Study& study) { return StudyJunit({&study, 1}); }

// The same for two servers side by side. Requires: both have the same site, seeds and questions.
std::string ComparisonText(const Study& valkey, const Study& norn);
std::string ComparisonJson(const Study& valkey, const Study& norn);
// It links to valkey/index.html and norn/index.html.
std::string ComparisonPage(const Study& valkey, const Study& norn);

// The run that a page links to: the first with a problem, else the longest outage. Requires trials.
Trial ShownTrial(const Finding& finding);
// It links to NAME-SEED.toml of each shown trial and, with `run_pages`, to NAME-SEED.html.
std::string StudyPage(const Study& study, bool run_pages);

}  // namespace norn::scenarios
