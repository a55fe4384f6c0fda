#pragma once
// An incident drawn like a simulated run: a lane for each node, its roles, votes, verdicts, and the log lines they were read from.

#include <string>
#include <string_view>

#include "scenarios/testbed/checkers/history/timeline.h"
#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {

// Times begin with the incident's.
Timeline TimelineOf(const Incident& incident);

// `telling`: the text above the drawing. Requires: HasPages() (page/run_page.h).
std::string IncidentPage(const Incident& incident, std::string_view telling);

}  // namespace norn::scenarios
