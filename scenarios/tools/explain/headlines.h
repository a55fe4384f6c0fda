#pragma once
// What each failover comes to, in a sentence or two.

#include <string>
#include <vector>

#include "scenarios/tools/explain/failovers.h"
#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {

// Returns the name of the old primary, its address, or "".
std::string OldPrimaryText(const Incident& incident, const Failover& failover);
// One sentence: who was replaced by whom, and how long it took.
std::string HeadlineOf(const Incident& incident, const Failover& failover);
// What has become of its slots: "Slots 0-5460: served again since 23:14:18.001, by 7106."
std::string StateOf(const Incident& incident, const Failover& failover);
// Returns what its headline leaves out, as sentences.
std::vector<std::string> RemarksOn(const Incident& incident, const Failover& failover,
                                   const std::vector<Failover>& all);

}  // namespace norn::scenarios
