#pragma once
// Whether the lines prove which primary a winner has replaced.

#include "scenarios/tools/explain/case_book.h"
#include "scenarios/tools/explain/incident.h"
#include "scenarios/tools/explain/role_book.h"

namespace norn::scenarios {

// The primary of a case is the one that was named last. That is proof if a verdict or a handover confirms it, no later naming can be
// missing, and no line contradicts it. Requires: the case has just got its winner, and its primary is not marked as replaced yet.
bool IsOldPrimaryProved(const Incident& incident, const RoleBook& roles, const CaseBook& book,
                        const FailoverCase& one);

}  // namespace norn::scenarios
