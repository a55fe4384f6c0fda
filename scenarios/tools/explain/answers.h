#pragma once
// For each replica that did not take over, or not at once: why not.

#include <set>
#include <string>
#include <vector>

#include "scenarios/tools/explain/failovers.h"
#include "scenarios/tools/explain/incident.h"
#include "scenarios/tools/explain/role_book.h"

namespace norn::scenarios {

struct ReplicaAnswer {
  std::string question;              // "Why did 7104 not take over?"; "": a remark on the failover
  std::vector<std::string> reasons;  // sentences, with names of reasons in brackets
  std::set<Reason> named;            // those
};

std::vector<ReplicaAnswer> AnswersOf(const Incident& incident, const RoleBook& roles,
                                     const Failover& failover);

}  // namespace norn::scenarios
