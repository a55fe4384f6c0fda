#pragma once
// The page of one run, whole: the timeline, the verdict and the drawing in one HTML text.

#include <span>
#include <string>
#include <string_view>

#include "scenarios/testbed/checkers/history/timeline.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/testbed/trace/page/json_text.h"
#include "scenarios/testbed/trace/page/write_page.h"

namespace norn::scenarios {

// False: the program was built where the drawing library is not; there is no page then.
bool HasPages();

// `command`: what plays the run again. Requires: HasPages(), the timeline has its end.
std::string RunPage(const Timeline& timeline, const Scenario& scenario, const RunResult& result,
                    std::string_view command, std::span<const CheckedBound> bounds = {});

// The data of it alone, as JSON.
std::string RunData(const Timeline& timeline, const Scenario& scenario, const RunResult& result,
                    std::string_view command, std::span<const CheckedBound> bounds = {});

// ---- for pages of what is no run ----

// A JSON object: `head`, then lanes, spans, events, arrows, faults and services, then `checks`, an array.
std::string PageData(JsonMembers head, const Timeline& timeline, const JsonText& checks);
// The page that shows `data`, a JSON object. Requires: HasPages().
std::string PageOf(std::string_view data);

}  // namespace norn::scenarios
