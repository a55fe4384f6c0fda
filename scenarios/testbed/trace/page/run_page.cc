#include "scenarios/testbed/trace/page/run_page.h"

#include <fmt/format.h>

#include <utility>

#include "engine/base/check.h"
#include "scenarios/testbed/run/drawn.h"
#include "scenarios/testbed/run/report.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/trace/page/parts.h"

namespace norn::scenarios {
namespace {

JsonText Seconds(int64_t ns) { return JsonFixed(static_cast<double>(ns) / 1e9, 6); }

JsonText LaneSpanText(const Timeline::Span& span) {
  return JsonArray({span.lane, static_cast<int>(span.track), Seconds(span.from_ns),
                    Seconds(span.to_ns), span.state.value, span.state.shard, span.state.epoch,
                    span.state.words});
}

JsonText ArrowText(const Timeline::Arrow& arrow) {
  const bool arrived = arrow.arrived_ns != Timeline::kNotYetNs;
  return JsonArray({arrow.kind, arrow.from, arrow.to, Seconds(arrow.sent_ns),
                    arrived ? Seconds(arrow.arrived_ns) : nullptr, arrow.words});
}

JsonText EventText(const Timeline::Event& event) {
  return JsonArray({Seconds(event.at_ns), event.lane, event.kind, event.words});
}

JsonText FaultText(const Timeline::Fault& fault) {
  const faults::PlannedFault& planned = fault.planned;
  const FaultRow& row = faults::kFaultRows[static_cast<size_t>(planned.kind)];
  std::string details;
  const auto detail = [&](const std::string& words) {
    details += (details.empty() ? "" : ", ") + words;
  };
  if (row.latency) detail(fmt::format("latency {:.3f} ms", planned.latency.seconds() * 1e3));
  if (!row.amount_key.empty()) detail(fmt::format("{} {}", row.amount_key, planned.amount));
  detail(fmt::format("target {}{}", planned.target, planned.other ? ", other" : ""));
  constexpr std::string_view kFates[] = {"later", "idle", "struck"};
  return JsonObject({{"at", Seconds(fault.at_ns)},
                     {"kind", row.name},
                     {"doc", row.doc},
                     {"lasts", Seconds(fault.lasted.ns)},
                     {"details", details},
                     {"fate", kFates[static_cast<size_t>(fault.fate)]},
                     {"lanes", JsonArray(fault.lanes)}});
}

JsonText ServiceText(const Timeline::Service& service) {
  return JsonObject({{"name", service.name},
                     {"answered", JsonArray(service.answered)},
                     {"waiting", JsonArray(service.waiting)},
                     {"slowest", JsonArray(service.slowest_us)}});
}

JsonText LossesText(const Timeline& timeline) {
  std::vector<JsonText> losses;
  for (const auto& [where, count] : timeline.losses()) {
    const auto [bin, lane] = where;
    losses.push_back(
        JsonArray({Seconds(static_cast<int64_t>(bin) * Timeline::kBinNs), lane, count}));
  }
  return JsonArray(losses);
}

// Names the settings from which the bound of the failed check follows; "": it has none.
std::string BoundText(const Scenario& scenario, const RunResult& result, Duration node_timeout) {
  const auto key = [](std::string_view name, int64_t ns) {
    return fmt::format("{} = {}", name, FormatDuration(ns));
  };
  const std::string& check = result.failed_check;
  const EndingSection& ending = scenario.ending;
  if (scenario.drill.enabled()) return "";
  if (check == "bounded_outage") {
    return fmt::format("cluster.outage_timeouts = {} times cluster-node-timeout {}, and {}",
                       scenario.cluster.outage_timeouts, node_timeout.millis(),
                       key("cluster.outage_extra", scenario.cluster.outage_extra_ns));
  }
  if (check == "slots_served") return key("ending.serve_within", ending.serve_within_ns);
  if (check == "views_converge") return key("ending.converge_within", ending.converge_within_ns);
  if (check != "service_level") return "";
  return fmt::format("ending.answered_of_1000 = {} and {}", ending.answered_of_1000,
                     key("ending.answered_within", ending.answered_within_ns));
}

JsonText ChecksText(const Scenario& scenario, const RunResult& result,
                    std::span<const CheckedBound> bounds) {
  std::vector<JsonText> asked;
  for (const CheckRow& row : kChecks) {
    if (!scenario.Checks(std::string(row.name))) continue;
    const CheckTally& tally = result.checks[static_cast<size_t>(row.id)];
    asked.push_back(JsonObject({{"name", row.name},
                                {"doc", row.doc},
                                {"examined", tally.examined},
                                {"failures", tally.failures},
                                {"message", tally.message}}));
  }
  for (const CheckedBound& bound : bounds) {
    asked.push_back(JsonObject({{"name", bound.name},
                                {"doc", bound.doc},
                                {"examined", 1},
                                {"failures", bound.excess.empty() ? 0 : 1},
                                {"message", bound.excess}}));
  }
  return JsonArray(asked);
}

// The template's mark gives way to the text.
void Fill(std::string& page, std::string_view mark, std::string_view text) {
  const size_t at = page.find(mark);
  CHECK(at != std::string::npos);
  page.replace(at, mark.size(), text);
}

}  // namespace

bool HasPages() { return !kPageParts.d3.empty() && !kPageParts.d3_licence.empty(); }

std::string PageData(JsonMembers head, const Timeline& timeline, const JsonText& checks) {
  head.insert(head.end(), {{"end", Seconds(timeline.end_ns())},
                           {"bin", Seconds(Timeline::kBinNs)},
                           {"dropped", timeline.dropped()},
                           {"lanes", JsonArray(timeline.lanes())},
                           {"spans", JsonArray(timeline.spans(), LaneSpanText)},
                           {"events", JsonArray(timeline.events(), EventText)},
                           {"arrows", JsonArray(timeline.arrows(), ArrowText)},
                           {"faults", JsonArray(timeline.faults(), FaultText)},
                           {"services", JsonArray(timeline.services(), ServiceText)},
                           {"lost", LossesText(timeline)},
                           {"checks", checks}});
  return JsonObject(head).text() + "\n";
}

std::string RunData(const Timeline& timeline, const Scenario& scenario, const RunResult& result,
                    std::string_view command, std::span<const CheckedBound> bounds) {
  const Duration node_timeout =
      scenario.cluster.enabled() ? Draw(scenario, result.seed).node_timeout : Duration{};
  return PageData({{"story", scenario.name},
                   {"seed", result.seed},
                   {"passed", result.passed()},
                   {"check", result.failed_check},
                   {"message", result.message},
                   {"bound", BoundText(scenario, result, node_timeout)},
                   {"writesLost", result.writes_lost},
                   {"unended", result.outages_unended > 0},
                   {"nodeTimeout", Seconds(node_timeout.ns)},
                   {"command", command},
                   {"drawn", result.drawn},
                   {"figures", result.outages_measured > 0 ? FiguresText(result) : ""},
                   {"begun", JsonFixed(result.begun_s, 3)},
                   {"zones", JsonArray(result.zones)}},
                  timeline, ChecksText(scenario, result, bounds));
}

std::string PageOf(std::string_view data) {
  CHECK(HasPages());
  std::string page(kPageParts.html);
  Fill(page, "/*{CSS}*/", kPageParts.css);
  Fill(page, "/*{LICENCE}*/", HtmlText(kPageParts.d3_licence));
  // From here on what is put in may hold anything, marks too: the last mark goes first.
  Fill(page, "/*{JS}*/", kPageParts.js);
  Fill(page, "/*{D3}*/", kPageParts.d3);
  Fill(page, "/*{DATA}*/", data);
  return page;
}

std::string RunPage(const Timeline& timeline, const Scenario& scenario, const RunResult& result,
                    std::string_view command, std::span<const CheckedBound> bounds) {
  return PageOf(RunData(timeline, scenario, result, command, bounds));
}

}  // namespace norn::scenarios
