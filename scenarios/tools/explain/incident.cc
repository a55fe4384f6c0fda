#include "scenarios/tools/explain/incident.h"

#include <algorithm>

namespace norn::scenarios {

void Incident::Order() {
  std::stable_sort(events.begin(), events.end(),
                   [](const Event& a, const Event& b) { return a.at_ns < b.at_ns; });
  if (events.empty()) return;
  begin_ns = events.front().at_ns;
  end_ns = events.back().at_ns;
}

bool Incident::IsOfCluster() const {
  return std::ranges::any_of(nodes, [](const Node& node) { return !node.id.empty(); }) ||
         std::ranges::any_of(events, [](const Event& event) {
           return event.kind >= Kind::kClusterUp && event.kind <= Kind::kHandoverTimedOut;
         });
}

}  // namespace norn::scenarios
