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

std::span<const Incident::Event> Incident::Between(int64_t from_ns, int64_t to_ns) const {
  const auto first = std::ranges::lower_bound(events, from_ns, {}, &Event::at_ns);
  return {first, std::ranges::upper_bound(first, events.end(), to_ns, {}, &Event::at_ns)};
}

bool Incident::HasLogAt(size_t node, int64_t at_ns) const {
  if (node == kNoNode || nodes[node].sources.empty()) return false;
  return !has_times || nodes[node].log_begin_ns <= at_ns + nodes[node].clock_ahead_ns;
}

bool Incident::LivesOn(size_t node, int64_t at_ns) const {
  return node != kNoNode && std::ranges::any_of(Since(at_ns + 1), [node](const Event& event) {
           return event.IsLineOf(node) && event.kind != Kind::kStarted;
         });
}

bool Incident::IsMissed(const Event& last_sign) const {
  return std::ranges::any_of(Since(last_sign.at_ns), [&last_sign](const Event& event) {
    const bool verdict = event.kind == Kind::kSuspects || event.is_verdict();
    return (verdict && event.about == last_sign.node) ||
           (event.kind == Kind::kStarted && event.node == last_sign.node);
  });
}

}  // namespace norn::scenarios
