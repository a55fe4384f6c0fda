#include "scenarios/tools/campaign/campaign_summary.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <utility>

#include "scenarios/testbed/trace/page/json_text.h"

namespace norn::scenarios {
namespace {

constexpr size_t kCauseCharsMax = 200;
// Shorter ones are words.
constexpr size_t kNameCharsMin = 8;
constexpr size_t kRunsShown = 5;

bool IsDigit(char c) { return std::isdigit(static_cast<unsigned char>(c)) != 0; }
bool IsNameChar(char c) { return IsDigit(c) || (c >= 'a' && c <= 'f'); }
bool IsWordChar(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; }

// The names of nodes: hexadecimal words with a digit in them.
size_t NameAt(std::string_view text, size_t at) {
  if (at > 0 && IsWordChar(text[at - 1])) return 0;
  size_t end = at;
  bool digit = false;
  for (; end < text.size() && IsNameChar(text[end]); ++end) digit |= IsDigit(text[end]);
  const bool whole = end == text.size() || !IsWordChar(text[end]);
  return whole && digit && end - at >= kNameCharsMin ? end - at : 0;
}

// Also addresses and fractions.
size_t NumberAt(std::string_view text, size_t at) {
  size_t end = at;
  while (end < text.size() && IsDigit(text[end])) {
    while (end < text.size() && IsDigit(text[end])) ++end;
    const bool goes_on =
        end + 1 < text.size() && (text[end] == '.' || text[end] == ':') && IsDigit(text[end + 1]);
    if (!goes_on) break;
    ++end;
  }
  return end - at;
}

JsonText CpuSecondsJson(const Totals& totals) {
  return JsonFixed(static_cast<double>(totals.wall_us) / 1e6, 3);
}

JsonText ScenarioJson(const std::string& file, const Scenario& scenario, const Totals& totals) {
  JsonMembers faults, checks;
  for (const FaultRow& row : kFaultRows) {
    if (!scenario.HasFault(row.kind)) continue;
    const FaultCount& count = totals.faults[static_cast<size_t>(row.kind)];
    faults.emplace_back(
        row.name,
        JsonObject({{"armed", count.armed}, {"fired", count.fired}, {"effect", count.effect}}));
  }
  for (const CheckRow& row : kChecks) {
    if (!scenario.Checks(std::string(row.name))) continue;
    const auto i = static_cast<size_t>(row.id);
    checks.emplace_back(
        row.name, JsonObject({{"examined", totals.examined[i]}, {"failures", totals.failures[i]}}));
  }
  return JsonObject({{"file", file},
                     {"name", scenario.name},
                     {"runs", totals.runs},
                     {"failed", totals.runs - totals.passes},
                     {"cpu_s", CpuSecondsJson(totals)},
                     {"faults", JsonObject(faults)},
                     {"checks", JsonObject(checks)}});
}

// "": faults hit it as they should.
std::string WhyNotInterrupted(const InterruptionRow& row, const InterruptionCount& count) {
  if (count.seen == 0) return fmt::format("{}: there was none ({})", row.name, row.doc);
  if (count.hit == 0) return fmt::format("{}: no fault hit any of {}", row.name, count.seen);
  // Keys and slots on their way: that a node dies is another case than that both live on and know different things.
  if (count.torn == 0 && row.name.starts_with("migration ")) {
    return fmt::format("{}: no link broke while both nodes lived", row.name);
  }
  return "";
}

std::string InterruptionsText(const CampaignSummary& summary) {
  std::string text = fmt::format("{:<32} {:>10} {:>9} {:>21}\n", "interrupted", "there were", "hit",
                                 "link torn, both live");
  for (size_t i = 0; i < kInterruptionKinds; ++i) {
    const InterruptionCount& count = summary.all.interruptions[i];
    if (count.seen == 0) continue;
    text += fmt::format("  {:<30} {:>10} {:>9} {:>21}\n", kInterruptionRows[i].name, count.seen,
                        count.hit, count.torn);
  }
  for (const std::string& why : summary.uninterrupted) text += fmt::format("  never {}\n", why);
  return text;
}

double SeedsPerSecond(const CampaignSession& session) {
  return static_cast<double>(session.runs) / std::max(session.elapsed_s, 1e-6);
}

}  // namespace

std::string CauseOf(std::string_view message) {
  std::string_view line = message.substr(0, message.find('\n'));
  std::string cause;
  for (size_t at = 0; at < line.size() && cause.size() < kCauseCharsMax;) {
    if (const size_t name = NameAt(line, at); name > 0) {
      cause += "<id>";
      at += name;
    } else if (const size_t number = NumberAt(line, at); number > 0) {
      cause += "<n>";
      at += number;
    } else {
      cause += line[at++];
    }
  }
  return cause;
}

CampaignSummary::CampaignSummary(const CampaignState& campaign,
                                 const std::vector<Scenario>& stories_of_it)
    : state(campaign), scenarios(stories_of_it), stories(stories_of_it.size()) {
  std::map<std::pair<std::string, std::string>, size_t> index;
  for (const FinishedRun& run : state.runs()) {
    all.Add(run.totals);
    stories[run.story].Add(run.totals);
    if (run.check.empty()) continue;
    std::string cause = CauseOf(run.message);
    const auto [at, added] = index.try_emplace({run.check, cause}, groups.size());
    if (added) groups.push_back({run.check, std::move(cause), {}});
    groups[at->second].runs.push_back(&run);
  }
  std::stable_sort(groups.begin(), groups.end(),
                   [](const auto& a, const auto& b) { return a.runs.size() > b.runs.size(); });
  for (size_t i = 0; i < stories.size(); ++i) {
    if (stories[i].runs < kSeedsOfRecord) continue;
    for (const std::string& idler : Idlers(scenarios[i], stories[i])) {
      idlers.push_back(fmt::format("{}: {} in {} runs", scenarios[i].name, idler, stories[i].runs));
    }
  }
  for (size_t i = 0; i < kCovers.size(); ++i) {
    if (all.covers[i] == 0) never.push_back(&kCovers[i]);
  }
  for (size_t i = 0; i < kInterruptionKinds; ++i) {
    const std::string why = WhyNotInterrupted(kInterruptionRows[i], all.interruptions[i]);
    if (!why.empty()) uninterrupted.push_back(why);
  }
}

std::string CommandOf(const CampaignSummary& summary, const CampaignSession& session,
                      const FinishedRun& run) {
  const CampaignIdentity& identity = summary.state.identity();
  return fmt::format("{} run {} --seed {}{}", session.program, identity.files[run.story], run.seed,
                     identity.plant.empty() ? "" : " --plant " + identity.plant);
}

std::string CampaignText(const CampaignSummary& summary, const CampaignSession& session,
                         bool lists_gaps) {
  std::string text;
  for (size_t i = 0; i < summary.stories.size(); ++i) {
    const Totals& totals = summary.stories[i];
    text += fmt::format("{:<28} {:>7} seeds, {:>4} failed, {:.2f} CPU s a seed\n",
                        summary.scenarios[i].name, totals.runs, totals.runs - totals.passes,
                        totals.runs == 0 ? 0
                                         : static_cast<double>(totals.wall_us) / 1e6 /
                                               static_cast<double>(totals.runs));
  }
  for (const FailureGroup& group : summary.groups) {
    text += fmt::format("FAIL {} ({} runs): {}\n", group.check, group.runs.size(), group.cause);
    for (size_t i = 0; i < std::min(group.runs.size(), kRunsShown); ++i) {
      text += fmt::format("  {}\n", CommandOf(summary, session, *group.runs[i]));
    }
  }
  for (const std::string& idler : summary.idlers) text += fmt::format("FAIL {}\n", idler);
  for (const FaultRow& row : kFaultRows) {
    const FaultCount& count = summary.all.faults[static_cast<size_t>(row.kind)];
    if (count.armed == 0) continue;
    text += fmt::format("fault {:<20} armed in {} runs, fired {}, effect {}\n", row.name,
                        count.armed, count.fired, count.effect);
  }
  text += fmt::format("marks: {} of {} passed\n", kCovers.size() - summary.never.size(),
                      kCovers.size());
  for (const CoverRow* row : summary.never) {
    if (lists_gaps) text += fmt::format("  never {:<24} {}\n", row->id, row->summary);
  }
  if (lists_gaps) text += InterruptionsText(summary);
  return text + fmt::format(
                    "{} seeds finished, {} failed in {} groups; now {} in {:.1f} s, {:.2f} "
                    "seeds/s{}\n",
                    summary.all.runs, summary.failed(), summary.groups.size(), session.runs,
                    session.elapsed_s, SeedsPerSecond(session),
                    session.complete ? "" : "; the rest is left for the next time");
}

std::string CampaignJson(const CampaignSummary& summary, const CampaignSession& session) {
  const CampaignIdentity& identity = summary.state.identity();
  const auto run_json = [&](const FinishedRun* run) {
    return JsonObject({{"file", identity.files[run->story]},
                       {"seed", run->seed},
                       {"message", run->message},
                       {"command", CommandOf(summary, session, *run)},
                       {"page", summary.state.PageOf(run->story, run->seed)}});
  };
  const auto group_json = [&](const FailureGroup& group) {
    return JsonObject({{"check", group.check},
                       {"cause", group.cause},
                       {"count", group.runs.size()},
                       {"runs", JsonArray(group.runs, run_json)}});
  };
  std::vector<JsonText> stories;
  for (size_t i = 0; i < summary.stories.size(); ++i) {
    stories.push_back(ScenarioJson(identity.files[i], summary.scenarios[i], summary.stories[i]));
  }
  JsonMembers covers, interruptions;
  for (size_t i = 0; i < kCovers.size(); ++i) {
    covers.emplace_back(kCovers[i].id, summary.all.covers[i]);
  }
  for (size_t i = 0; i < kInterruptionKinds; ++i) {
    const InterruptionCount& count = summary.all.interruptions[i];
    interruptions.emplace_back(
        kInterruptionRows[i].name,
        JsonObject({{"seen", count.seen}, {"hit", count.hit}, {"torn", count.torn}}));
  }
  const JsonText json = JsonObject({{"format", 1},
                                    {"complete", session.complete},
                                    {"finished", summary.all.runs},
                                    {"failed", summary.failed()},
                                    {"session_runs", session.runs},
                                    {"session_s", JsonFixed(session.elapsed_s, 3)},
                                    {"seeds_per_s", JsonFixed(SeedsPerSecond(session), 3)},
                                    {"cpu_s", CpuSecondsJson(summary.all)},
                                    {"groups", JsonArray(summary.groups, group_json)},
                                    {"stories", JsonArray(stories)},
                                    {"idle", JsonArray(summary.idlers)},
                                    {"covers", JsonObject(covers)},
                                    {"never", JsonArray(summary.never, &CoverRow::id)},
                                    {"interruptions", JsonObject(interruptions)},
                                    {"uninterrupted", JsonArray(summary.uninterrupted)}});
  return json.text() + "\n";
}

namespace {

constexpr std::string_view kPageHead = R"(<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"><title>norn-sim campaign</title><style>
body { font: 14px/1.45 system-ui, "Segoe UI", Roboto, Cantarell, sans-serif; color: #1d2733; margin: 20px 28px; }
h1 { font-size: 20px; } h2 { font-size: 16px; margin-top: 28px; }
table { border-collapse: collapse; } th { text-align: left; color: #66717f; }
td, th { padding: 3px 16px 3px 0; border-bottom: 1px solid #e8ecf0; vertical-align: top; }
td.n { text-align: right; font-variant-numeric: tabular-nums; } .bad { color: #c62828; font-weight: 600; } .good { color: #2e7d32; font-weight: 600; }
code { font: 12px ui-monospace, Menlo, "DejaVu Sans Mono", monospace; background: #f5f7f9; padding: 1px 5px; border-radius: 3px; overflow-wrap: anywhere; }
p.why { margin: 2px 0 6px; } .idle { color: #9aa4af; }
</style></head><body><h1>norn-sim campaign</h1>
)";

std::string Cell(uint64_t number) { return fmt::format("<td class=\"n\">{}</td>", number); }

std::string GroupHtml(const CampaignSummary& summary, const CampaignSession& session,
                      const FailureGroup& group) {
  std::string html =
      fmt::format("<h3 class=\"bad\">{} &middot; {} runs</h3><p class=\"why\">{}</p><table>",
                  HtmlText(group.check), group.runs.size(), HtmlText(group.cause));
  // Those with a page first: they are what one looks at.
  std::vector<const FinishedRun*> runs = group.runs;
  std::stable_partition(runs.begin(), runs.end(), [&](const FinishedRun* run) {
    return !summary.state.PageOf(run->story, run->seed).empty();
  });
  constexpr size_t kRows = 25;
  for (size_t i = 0; i < std::min(runs.size(), kRows); ++i) {
    const std::string page = summary.state.PageOf(runs[i]->story, runs[i]->seed);
    const std::string name =
        HtmlText(fmt::format("{} {}", summary.scenarios[runs[i]->story].name, runs[i]->seed));
    html += fmt::format(
        "<tr><td>{}</td><td><code>{}</code></td></tr>\n",
        page.empty() ? name : fmt::format("<a href=\"{}\">{}</a>", HtmlText(page), name),
        HtmlText(CommandOf(summary, session, *runs[i])));
  }
  return html + "</table>\n";
}

}  // namespace

std::string CampaignPage(const CampaignSummary& summary, const CampaignSession& session) {
  std::string html(kPageHead);
  html += fmt::format(
      "<p>{} seeds finished, <span class=\"{}\">{} failed in {} groups</span>; {:.0f} "
      "CPU s.{}</p>\n",
      summary.all.runs, summary.failed() == 0 ? "good" : "bad", summary.failed(),
      summary.groups.size(), static_cast<double>(summary.all.wall_us) / 1e6,
      session.complete ? "" : " Incomplete: run the same command to resume.");
  if (!summary.groups.empty()) html += "<h2>Failures</h2>\n";
  for (const FailureGroup& group : summary.groups) html += GroupHtml(summary, session, group);
  if (!summary.idlers.empty()) html += "<h2>What proved nothing</h2><ul>\n";
  for (const std::string& idler : summary.idlers) {
    html += fmt::format("<li class=\"bad\">{}</li>\n", HtmlText(idler));
  }
  if (!summary.idlers.empty()) html += "</ul>\n";
  html +=
      "<h2>Scenarios</h2><table><tr><th>scenario</th><th>seeds</th><th>failed</th><th>CPU "
      "s</th></tr>\n";
  for (size_t i = 0; i < summary.stories.size(); ++i) {
    const Totals& totals = summary.stories[i];
    html += fmt::format("<tr><td>{}</td>{}{}{}</tr>\n", HtmlText(summary.scenarios[i].name),
                        Cell(totals.runs), Cell(totals.runs - totals.passes),
                        Cell(totals.wall_us / 1000000));
  }
  html +=
      "</table><h2>Faults</h2><table><tr><th>kind</th><th>armed in runs</th><th>fired</th>"
      "<th>effect</th></tr>\n";
  for (const FaultRow& row : kFaultRows) {
    const FaultCount& count = summary.all.faults[static_cast<size_t>(row.kind)];
    if (count.armed == 0) continue;
    html += fmt::format("<tr><td>{}</td>{}{}{}</tr>\n", HtmlText(row.name), Cell(count.armed),
                        Cell(count.fired), Cell(count.effect));
  }
  html += fmt::format(
      "</table><h2>Marks</h2><p>{} of {} were passed.</p><table><tr><th>mark</th>"
      "<th>passed</th><th>what it is</th></tr>\n",
      kCovers.size() - summary.never.size(), kCovers.size());
  for (size_t i = 0; i < kCovers.size(); ++i) {
    const uint64_t count = summary.all.covers[i];
    html += fmt::format("<tr><td{}>{}</td>{}<td>{}</td></tr>\n", count == 0 ? " class=\"bad\"" : "",
                        HtmlText(kCovers[i].id), Cell(count), HtmlText(kCovers[i].summary));
  }
  html +=
      "</table><h2>Interrupted</h2><table><tr><th>message or order</th><th>there were</th><th>hit "
      "by a "
      "fault</th><th>link torn, both nodes live</th><th>what it is</th></tr>\n";
  for (size_t i = 0; i < kInterruptionKinds; ++i) {
    const InterruptionCount& count = summary.all.interruptions[i];
    html += fmt::format("<tr><td{}>{}</td>{}{}{}<td>{}</td></tr>\n",
                        count.hit == 0 ? " class=\"bad\"" : "", HtmlText(kInterruptionRows[i].name),
                        Cell(count.seen), Cell(count.hit), Cell(count.torn),
                        HtmlText(kInterruptionRows[i].doc));
  }
  return html + "</table></body></html>\n";
}

}  // namespace norn::scenarios
