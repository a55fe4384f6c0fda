#pragma once
// The second step of FindFailovers: joins the cases that are of one failure, though no line names the primary in all of them, and adds
// the failures without a verdict.

#include <vector>

#include "scenarios/tools/explain/case_book.h"
#include "scenarios/tools/explain/incident.h"
#include "scenarios/tools/explain/role_book.h"

namespace norn::scenarios {

std::vector<FailoverCase> JoinCases(const Incident& incident, const RoleBook& roles,
                                    std::vector<FailoverCase> cases);

}  // namespace norn::scenarios
