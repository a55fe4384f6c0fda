#pragma once
// The first step of FindFailovers: sorts the events of an incident into cases, one for each time that a primary was missed or replaced.
// A primary may fail, return and fail again, and any line may be missing. So a case ends at the first sign that its primary is back.

#include <vector>

#include "scenarios/tools/explain/case_book.h"
#include "scenarios/tools/explain/incident.h"
#include "scenarios/tools/explain/role_book.h"

namespace norn::scenarios {

// Returns the cases in the order of their first events.
std::vector<FailoverCase> SortIntoCases(const Incident& incident, const RoleBook& roles);

}  // namespace norn::scenarios
