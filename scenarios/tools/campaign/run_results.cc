#include "scenarios/tools/campaign/run_results.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/testbed/trace/page/json_text.h"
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
      unended > 0 ? fmt::format("; in {} runs one lasted until the scenario's end", unended) : "");
  const FinishedRun& most = *std::ranges::max_element(
      runs, {}, [](const FinishedRun& run) { return run.totals.writes_lost; });
  if (most.totals.writes_lost == 0) return text;
  return text + fmt::format("  most acknowledged writes lost: {} (seed {})\n",
                            most.totals.writes_lost, most.seed);
}

std::string RunJson(const Scenario& scenario, const std::vector<FinishedRun>& runs,
                    const std::vector<std::string>& problems) {
  bool passed = problems.empty();
  std::vector<JsonText> seeds;
  for (const FinishedRun& run : runs) {
    const Totals& totals = run.totals;
    const auto writes = [&totals](uint64_t count) {
      return CountsLosses(totals) ? JsonText(count) : nullptr;
    };
    passed &= run.check.empty();
    seeds.push_back(JsonObject(
        {{"seed", run.seed},
         {"passed", run.check.empty()},
         {"check", run.check},
         {"message", run.message},
         {"outage_s", totals.outages_measured > 0 ? JsonFixed(OutageSeconds(totals), 3) : nullptr},
         {"outage_unended", totals.outages_unended > 0},
         {"writes_acknowledged", writes(totals.writes_survived + totals.writes_lost)},
         {"writes_lost", writes(totals.writes_lost)}}));
  }
  const JsonText json = JsonObject({{"format", 1},
                                    {"story", scenario.name},
                                    {"passed", passed},
                                    {"problems", JsonArray(problems)},
                                    {"runs", JsonArray(seeds)}});
  return json.text() + "\n";
}

}  // namespace norn::scenarios
