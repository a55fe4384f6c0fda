#include "scenarios/tools/campaign/run_results.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/page/json_text.h"
#include "scenarios/tools/processes/percentile.h"

namespace norn::scenarios {

std::string RunFiguresText(const std::vector<FinishedRun>& runs) {
  if (runs.size() == 1) return "  " + FiguresText(runs[0].totals) + "\n";
  std::vector<const FinishedRun*> measured;
  uint64_t unended = 0;
  for (const FinishedRun& run : runs) {
    if (run.totals.outages_measured > 0) measured.push_back(&run);
    unended += run.totals.outages_unended;
  }
  if (measured.empty()) return "";
  std::ranges::stable_sort(measured, {},
                           [](const FinishedRun* run) { return run->totals.outage_us; });
  std::string text = fmt::format(
      "  longest outage of writes: p50 {:.3f} s, worst {:.3f} s (seed {}){}\n",
      OutageSeconds(Percentile(measured, 50)->totals), OutageSeconds(measured.back()->totals),
      measured.back()->seed,
      unended > 0 ? fmt::format("; in {} runs one lasted until the story's end", unended) : "");
  const FinishedRun& most = *std::ranges::max_element(
      runs, {}, [](const FinishedRun& run) { return run.totals.writes_lost; });
  if (most.totals.writes_lost == 0) return text;
  return text + fmt::format("  most acknowledged writes lost: {} (seed {})\n",
                            most.totals.writes_lost, most.seed);
}

std::string RunJson(const Scenario& scenario, const std::vector<FinishedRun>& runs,
                    const std::vector<std::string>& problems) {
  bool passed = problems.empty();
  std::vector<std::string> seeds, quoted;
  for (const FinishedRun& run : runs) {
    const Totals& totals = run.totals;
    const auto writes = [&totals](uint64_t count) {
      return CountsLosses(totals) ? std::to_string(count) : "null";
    };
    passed &= run.check.empty();
    seeds.push_back(fmt::format(
        R"({{"seed":{},"passed":{},"check":{},"message":{},"outage_s":{},"outage_unended":{},)"
        R"("writes_acknowledged":{},"writes_lost":{}}})",
        run.seed, run.check.empty(), JsonText(run.check), JsonText(run.message),
        totals.outages_measured > 0 ? fmt::format("{:.3f}", OutageSeconds(totals)) : "null",
        totals.outages_unended > 0, writes(totals.writes_survived + totals.writes_lost),
        writes(totals.writes_lost)));
  }
  for (const std::string& problem : problems) quoted.push_back(JsonText(problem));
  return fmt::format(
      "{{\"format\":1,\"story\":{},\"passed\":{},\"problems\":[{}],\"runs\":[\n{}]}}\n",
      JsonText(scenario.name), passed, fmt::join(quoted, ","), fmt::join(seeds, ",\n"));
}

}  // namespace norn::scenarios
