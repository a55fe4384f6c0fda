#include "scenarios/tools/explore/diagnosis.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <algorithm>
#include <span>
#include <string_view>
#include <vector>
#include "absl/strings/str_split.h"
#include "scenarios/tools/explain/clocks.h"
#include "scenarios/tools/explain/log_incident.h"
#include "scenarios/tools/explain/telling.h"

namespace norn::scenarios {
namespace {

// The last ones led to the failure.
constexpr size_t kDiagnosisStepsMax = 60;

std::string DiagnosisSection(std::string_view title, const std::string& body) {
  const std::vector<std::string> lines = absl::StrSplit(body, '\n', absl::SkipEmpty());
  return lines.empty() ? "" : fmt::format("  {}:\n    {}\n", title, fmt::join(lines, "\n    "));
}

std::string AccountOfLog(const std::string& log) {
  std::vector<std::string> unread;
  Incident incident = IncidentFromLogs({{"nodes.log", log}}, &unread);
  if (incident.events.empty()) return "";
  AlignClocks(incident);
  // The list of all events follows; `run --log` and `explain` print it.
  const std::string text = Telling(incident, {.width = 100}).Text();
  return text.substr(0, text.find("\nWhat happened\n"));
}

}  // namespace

std::string Diagnosis(const RunResult& result) {
  const std::span<const std::string> all = result.script.performed;
  const auto shown = all.last(std::min(all.size(), kDiagnosisStepsMax));
  const std::string title = shown.size() == all.size()
                                ? "steps"
                                : fmt::format("the last {} of {} steps", shown.size(), all.size());
  return DiagnosisSection(title, fmt::format("{}", fmt::join(shown, "\n"))) +
         DiagnosisSection("nodes at the end of the run", result.node_states) +
         DiagnosisSection("explain", AccountOfLog(result.log));
}

}  // namespace norn::scenarios
