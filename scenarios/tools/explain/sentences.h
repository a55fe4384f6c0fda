#pragma once
// What happened, as sentences in the past tense: "7102 and 7103 voted for 7105, epoch 7".

#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/explain/failovers.h"
#include "scenarios/tools/explain/incident.h"
#include "scenarios/tools/explain/role_book.h"

namespace norn::scenarios {

// Returns "its primary" for kNoNode.
std::string NameOf(const Incident& incident, size_t node);
// Returns the name of the old primary, its address, or else `otherwise`.
std::string OldPrimaryText(const Incident& incident, const Failover& failover,
                           std::string_view otherwise);
// Returns " [data too old]"; "" for kNone.
std::string ReasonText(Reason reason);
// "a", "a and b", "a, b and c".
std::string ListText(const std::vector<std::string>& names);
std::string NamesText(const Incident& incident, const std::vector<size_t>& nodes);
// "0.011 s", "6.1 s", "2 min 5 s", "3 h 10 min".
std::string SpanText(int64_t ns);
// In the zone of the sources: "23:12:37.084". Without times, the line of its log: "line 12".
std::string ClockText(const Incident& incident, int64_t at_ns);

// Returns the name of the primary that the node follows at that time, its address, or "its primary".
std::string PrimaryText(const Incident& incident, const RoleBook& roles, size_t node,
                        int64_t at_ns);

// Of all `nodes` together, which did the same. "": the event tells people nothing new.
std::string SentenceOf(const Incident& incident, const RoleBook& roles,
                       const Incident::Event& event, const std::vector<size_t>& nodes);
// The same for an event of a node's own life or machine, such as its crash.
std::string LifeSentence(const Incident::Event& event, const std::string& who);

}  // namespace norn::scenarios
