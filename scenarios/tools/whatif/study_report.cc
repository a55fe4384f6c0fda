#include "scenarios/tools/whatif/study_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/version.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/trace/page/json_text.h"
#include "scenarios/tools/campaign/campaign_junit.h"
#include "scenarios/tools/explore/scenario_draw.h"
#include "scenarios/tools/whatif/site_risks.h"

namespace norn::scenarios {
namespace {

using Texts = std::vector<std::string>;

struct Rank {
  int percent;
  std::string_view name;
};

// A p99 of fewer than a hundred seeds would be their worst.
std::vector<Rank> RanksOf(const Study& study) {
  if (study.seeds() < 100) return {{50, "p50"}, {100, "worst"}};
  return {{50, "p50"}, {99, "p99"}, {100, "worst"}};
}

std::string TitleOf(const Study& study, Question question) {
  const std::string title(RowOf(question).title);
  const bool from_release = question == Question::kUpgrade && !study.setting.valkey;
  return from_release ? fmt::format("{} from {}", title, kLastRelease) : title;
}

std::string ServerTitle(const Study& study) {
  return study.setting.valkey ? "a model of Valkey" : fmt::format("norn {}", kVersion);
}

constexpr std::string_view kModelNote = "norn's engine follows Valkey's failover rules";

std::string NodesText(const Setting& setting) {
  const Site& site = setting.site;
  const auto counted = [](size_t count, std::string_view one, std::string_view ending = "s") {
    return fmt::format("{} {}{}", count, one, count == 1 ? "" : ending);
  };
  Texts others;
  if (const size_t count = site.Count(LayoutRole::kWitness); count > 0)
    others.push_back(counted(count, "witness", "es"));
  if (const size_t count = site.Count(LayoutRole::kEndpoint); count > 0)
    others.push_back(counted(count, "endpoint-only node"));
  return fmt::format("{}{} in {} and {}", counted(site.Nodes().size(), "node"),
                     others.empty() ? "" : fmt::format(" (with {})", fmt::join(others, " and ")),
                     counted(site.shards.size(), "shard"), counted(site.Zones().size(), "zone"));
}

Texts NotesOf(const Setting& setting) {
  Texts notes = setting.site.notes;
  notes.insert(notes.end(), setting.options.notes.begin(), setting.options.notes.end());
  if (setting.site.endpoint_clients)
    notes.emplace_back(
        "The clients write through the endpoints, and change to another one when theirs fails.");
  return notes;
}

std::string ConditionsText(const Study& study) {
  const Setting& setting = study.setting;
  const std::string data =
      setting.data.bytes == 0
          ? ""
          : fmt::format(" Each node loads or saves its data in {}, and a full sync takes {}.",
                        FormatDuration(setting.data.load_time().ns),
                        FormatDuration(setting.data.full_sync_time().ns));
  return fmt::format("{}, seeds {}..{}, {} writes a second, {} between hosts.{}",
                     NodesText(setting), study.first_seed, study.last_seed,
                     setting.writes_per_second, FormatDuration(setting.latency_ns), data);
}

std::string StudyHeadline(const Study& study) {
  if (study.setting.valkey)
    return fmt::format("This is a model of Valkey, in which {}: {}", kModelNote,
                       ConditionsText(study));
  const std::string& replaces = study.setting.site.replaces;
  return fmt::format("This simulates norn {}, not Valkey or Redis{}: {}", kVersion,
                     replaces.empty() ? "" : ", as the shard that would replace " + replaces,
                     ConditionsText(study));
}

std::string ComparisonHeadline(const Study& study) {
  return fmt::format("The Valkey columns are a model, in which {}: {}", kModelNote,
                     ConditionsText(study));
}

Texts ShardLossWarnings(const Study& study) {
  Texts warnings;
  for (const Finding& finding : study.findings) {
    if (!finding.has_figures()) continue;
    const Trial worst = finding.At(100, Measure::kLost);
    if (worst.shard_loss == ShardLoss::kNone) continue;
    warnings.push_back(fmt::format(
        "{}, seed {}: {}, not only the {} writes of this run.", TitleOf(study, finding.question),
        worst.seed,
        worst.shard_loss == ShardLoss::kAllData
            ? "a shard is emptied, and all its data is lost"
            : "a shard returns to its last snapshot, and all its data since then is lost",
        worst.lost));
  }
  return warnings;
}

void WarnOfRequiredReplicas(const Setting& setting, Texts& warnings) {
  int64_t replicas = INT64_MAX;
  for (const Site::Shard& shard : setting.site.shards)
    replicas = std::min<int64_t>(replicas, std::ssize(shard) - 1);
  for (const char* const name : {"min-replicas-to-write", "min-sync-replicas"}) {
    const int64_t required = ParseInt64(setting.options.ValueOf(name)).value_or(0);
    if (required == 0 || required < replicas) continue;
    warnings.push_back(fmt::format("{} is {}, and a shard has {}: it {}.", name, required, replicas,
                                   required > replicas
                                       ? "never takes writes"
                                       : "takes no writes while one of its nodes is down"));
  }
}

bool AllEndpointsShareAZone(const Setting& setting) {
  if (!setting.site.endpoint_clients || setting.options.simulated.contains("endpoint-port"))
    return false;
  Site endpoints;
  for (const SiteNode& node : setting.site.others) {
    if (node.role == LayoutRole::kEndpoint) endpoints.others.push_back(node);
  }
  return endpoints.Zones().size() == 1;
}

// For norn they tell of Valkey too, which most users' files are from, unless only norn has such a deployment.
Texts WarningsOf(const Study& study) {
  const Setting& setting = study.setting;
  Texts warnings = ShardLossWarnings(study);
  for (std::string& one : SiteWarnings(setting.site, !setting.valkey))
    warnings.push_back(std::move(one));
  WarnOfRequiredReplicas(setting, warnings);
  if (AllEndpointsShareAZone(setting))
    warnings.emplace_back("All endpoints lie within one zone: without it no client is served.");
  if (setting.options.single_shard() || !setting.site.others.empty()) return warnings;
  for (std::string& one :
       ValkeyWarnings(setting.site, setting.valkey || !setting.site.zones_assumed))
    warnings.push_back(std::move(one));
  const SiteOptions& options = setting.options;
  if (setting.valkey && options.ValueOf("appendonly") == "no" && options.ValueOf("save").empty()) {
    warnings.emplace_back(
        "Without persistence, a primary that restarts before it is replaced empties its replicas.");
  }
  return warnings;
}

// The first row is the head. A question without figures has two cells.
std::vector<Texts> TableOf(const Study& study) {
  std::vector<Texts> rows = {{""}};
  for (const Measure measure : kMeasures) {
    for (const Rank& rank : RanksOf(study)) {
      rows[0].push_back(
          fmt::format("{} {} (seed)", measure == Measure::kOutage ? "outage" : "lost", rank.name));
    }
  }
  for (const Finding& finding : study.findings) {
    Texts& row = rows.emplace_back(1, TitleOf(study, finding.question));
    if (!finding.has_figures()) {
      row.push_back(finding.trials.empty() ? "not asked: " + finding.not_asked
                                           : "no figures: see below");
      continue;
    }
    for (const Measure measure : kMeasures) {
      for (const Rank& rank : RanksOf(study)) {
        const Trial trial = finding.At(rank.percent, measure);
        row.push_back(
            fmt::format("{} ({})", ValueText(ValueOf(trial, measure), measure), trial.seed));
      }
    }
  }
  return rows;
}

std::string AdviceText(const Study& study, const Advice& advice) {
  const auto change = [&advice](Measure measure) {
    return fmt::format("{} -> {}", ValueText(ValueOf(advice.before, measure), measure),
                       ValueText(ValueOf(advice.after, measure), measure));
  };
  return fmt::format("{}: {}, outage {}, lost writes {}. Its price: {}.", advice.setting,
                     TitleOf(study, advice.question), change(Measure::kOutage),
                     change(Measure::kLost), advice.price);
}

// What stands under the table, by heading; some have no lines.
using Remarks = std::vector<std::pair<std::string, Texts>>;

Remarks RemarksOf(const Study& study) {
  const SiteOptions& options = study.setting.options;
  Texts advice, simulated, left_out, fails;
  for (const Advice& one : study.advice) advice.push_back(AdviceText(study, one));
  for (const auto& [name, value] : options.simulated) {
    simulated.push_back(fmt::format("{} {}", name, value.empty() ? "\"\"" : value));
  }
  for (const auto& [why, names] : options.left_out) {
    left_out.push_back(fmt::format("{}: {}", why, fmt::join(names, ", ")));
  }
  for (const Finding& finding : study.findings) {
    for (const std::string& why : finding.fails)
      fails.push_back(TitleOf(study, finding.question) + ": " + why);
  }
  return {
      {"Warnings", WarningsOf(study)},
      {"What would help most, in the worst runs", advice},
      {"Simulated options, beside the defaults", {fmt::format("{}", fmt::join(simulated, ", "))}},
      {"Options left out", left_out},
      {"Notes", NotesOf(study.setting)},
      {"FAILED", fails}};
}

// Lines that both servers have come first under each heading.
Remarks RemarksOf(const Study& valkey, const Study& norn) {
  Remarks of_valkey = RemarksOf(valkey), of_norn = RemarksOf(norn), all;
  for (size_t i = 0; i < of_norn.size(); ++i) {
    auto& [heading, lines] = of_valkey[i];
    Texts common;
    for (const std::string& line : Texts(lines)) {
      if (heading == "FAILED" || std::erase(of_norn[i].second, line) == 0) continue;
      std::erase(lines, line);
      common.push_back(line);
    }
    all.emplace_back(heading, common);
    all.emplace_back(heading + " (Valkey)", lines);
    all.emplace_back(heading + " (norn)", of_norn[i].second);
  }
  return all;
}

// A cell has the median and the worst. The first row is the head.
std::vector<Texts> TableOf(const Study& valkey, const Study& norn) {
  std::vector<Texts> rows = {
      {"p50 / worst", "Valkey model: outage", "lost", "norn: outage", "lost"}};
  for (size_t i = 0; i < norn.findings.size(); ++i) {
    Texts& row = rows.emplace_back(1, std::string(RowOf(norn.findings[i].question).title));
    for (const Finding* const finding : {&valkey.findings[i], &norn.findings[i]}) {
      for (const Measure measure : kMeasures) {
        const auto at = [&](int percent) {
          return ValueText(ValueOf(finding->At(percent, measure), measure), measure);
        };
        row.push_back(finding->has_figures()    ? at(50) + " / " + at(100)
                      : finding->trials.empty() ? "not asked"
                                                : "no figures");
      }
    }
  }
  return rows;
}

constexpr std::string_view kLegend =
    "outage: the longest time in which some slots took no writes; \"no end\": until the nodes "
    "returned. "
    "lost: acknowledged writes.";

JsonText TrialJson(const Trial& trial, Measure measure) {
  if (measure == Measure::kLost) {
    const int64_t value = ValueOf(trial, measure);
    const JsonText shard = IsFiniteFigure(value) ? nullptr : JsonText(ValueText(value, measure));
    return JsonObject({{"writes", trial.lost},
                       {"of", trial.acknowledged},
                       {"seed", trial.seed},
                       {"shard", shard}});
  }
  return JsonObject({{"seconds", JsonFixed(static_cast<double>(trial.outage_ms) / 1000, 3)},
                     {"ended", !trial.unended},
                     {"seed", trial.seed}});
}

JsonText FindingJson(const Study& study, const Finding& finding) {
  JsonMembers members = {
      {"name", RowOf(finding.question).name},
      {"passed", finding.fails.empty()},
      {"fails", JsonArray(finding.fails)},
      {"not_asked", finding.not_asked.empty() ? nullptr : JsonText(finding.not_asked)}};
  if (!finding.has_figures()) return JsonObject(members);
  for (const Measure measure : kMeasures) {
    const auto trial_json = [measure](const Trial& trial) { return TrialJson(trial, measure); };
    JsonMembers ranks;
    for (const Rank& rank : RanksOf(study)) {
      ranks.emplace_back(rank.name, trial_json(finding.At(rank.percent, measure)));
    }
    ranks.emplace_back("all", JsonArray(finding.trials, trial_json));
    members.emplace_back(measure == Measure::kOutage ? "outage" : "lost", JsonObject(ranks));
  }
  return JsonObject(members);
}

JsonText AdviceJson(const Advice& advice) {
  const auto figures = [](const Trial& trial) {
    return JsonObject({{"outage", TrialJson(trial, Measure::kOutage)},
                       {"lost", TrialJson(trial, Measure::kLost)}});
  };
  return JsonObject({{"setting", advice.setting},
                     {"price", advice.price},
                     {"fault", RowOf(advice.question).name},
                     {"before", figures(advice.before)},
                     {"after", figures(advice.after)}});
}

// For each question a row of dots, one a seed; equal figures are stacked.
std::string DistributionSvg(const Study& study, Measure measure) {
  constexpr int kLeft = 170, kWide = 600, kRow = 44, kNoEndAt = kLeft + kWide + 60;
  int64_t most = 1;
  int64_t beyond = measure == Measure::kOutage ? kUnended : 0;  // what stands right of the scale
  for (const Finding& finding : study.findings) {
    for (const Trial& trial : finding.trials) {
      int64_t& largest = IsFiniteFigure(ValueOf(trial, measure)) ? most : beyond;
      largest = std::max(largest, ValueOf(trial, measure));
    }
  }
  // Ticks at 1, 2 or 5 times a power of ten.
  int64_t step = 1;
  for (int i = 0; step * 5 < most; ++i) step = i % 3 == 1 ? step * 5 / 2 : step * 2;
  most = (most + step - 1) / step * step;
  const int height = kRow * static_cast<int>(study.findings.size());
  std::string svg =
      fmt::format(R"(<svg viewBox="0 0 {} {}" role="img">)", kNoEndAt + 40, height + 24);
  const auto tick = [&](int64_t x, int64_t value) {
    svg += fmt::format(
        R"(<line x1="{0}" x2="{0}" y2="{1}"/><text x="{0}" y="{2}" text-anchor="middle">{3}</text>)",
        x, height, height + 16,
        measure == Measure::kLost || value == kUnended
            ? ValueText(value, measure)
            : fmt::format("{} s", static_cast<double>(value) / 1000));
  };
  for (int64_t value = 0; value <= most; value += step) tick(kLeft + kWide * value / most, value);
  if (beyond > 0) tick(kNoEndAt, beyond);
  int y = 0;
  for (const Finding& finding : study.findings) {
    y += kRow;
    svg += fmt::format(R"(<text y="{}">{}</text>)", y - 12,
                       HtmlText(TitleOf(study, finding.question)));
    if (!finding.has_figures()) continue;
    std::map<int64_t, int64_t> stacked;
    for (const Trial& trial : finding.trials) {
      const int64_t value = ValueOf(trial, measure);
      const int64_t x = !IsFiniteFigure(value) ? kNoEndAt : kLeft + kWide * value / most;
      const int64_t above = stacked[x / 4]++ * (kRow - 14) / std::ssize(finding.trials);
      svg += fmt::format(R"(<circle cx="{}" cy="{}" r="4"><title>seed {}: {}</title></circle>)", x,
                         y - 10 - above, trial.seed, ValueText(value, measure));
    }
  }
  return svg + "</svg>\n";
}

std::string RunLinks(const Study& study, bool run_pages) {
  std::string html = "<h2>The worst run of each</h2>\n<ul>";
  for (const Finding& finding : study.findings) {
    if (finding.trials.empty()) continue;
    const std::string name =
        fmt::format("{}-{}", RowOf(finding.question).name, ShownTrial(finding).seed);
    const std::string title = HtmlText(TitleOf(study, finding.question));
    html += fmt::format(
        "<li>{0}: {1}. <code>norn-sim run <a href=\"{2}.toml\">{2}.toml</a></code></li>\n",
        run_pages ? fmt::format("<a href=\"{}.html\">{}</a>", name, title) : title,
        HtmlText(RowOf(finding.question).doc), name);
  }
  html += "</ul>\n";
  std::vector<const Finding*> figured;
  for (const Finding& finding : study.findings) {
    if (finding.has_figures()) figured.push_back(&finding);
  }
  if (!run_pages || figured.empty()) return html;
  const Finding& worst = **std::ranges::max_element(
      figured, {}, [](const Finding* one) { return ValueOf(ShownTrial(*one), Measure::kOutage); });
  return html + fmt::format("<iframe title=\"the worst run\" src=\"{}-{}.html\"></iframe>\n",
                            RowOf(worst.question).name, ShownTrial(worst).seed);
}

std::string ReportText(const std::string& headline, const std::vector<Texts>& table,
                       const Remarks& remarks, size_t cell_width) {
  std::string text = headline + "\n\n";
  for (const Texts& row : table) {
    text += fmt::format("{:<20}", row[0]);
    for (size_t i = 1; i < row.size(); ++i) text += fmt::format("  {:>{}}", row[i], cell_width);
    text += "\n";
  }
  text += fmt::format("\n{}\n", kLegend);
  for (const auto& [heading, lines] : remarks) {
    if (!lines.empty()) text += fmt::format("\n{}:\n  {}\n", heading, fmt::join(lines, "\n  "));
  }
  // Names come from the user's files.
  std::ranges::replace_if(
      text, [](char c) { return c >= 0 && c < ' ' && c != '\n'; }, '?');
  return text;
}

// What has failed stands above `plots`, and the other remarks below them.
std::string ReportPage(const std::string& headline, const std::vector<Texts>& table,
                       const Remarks& remarks, const std::string& plots, const std::string& links) {
  std::string html =
      "<!DOCTYPE html>\n<html lang=\"en\"><meta charset=\"utf-8\"><title>norn-sim "
      "whatif</title>\n<style>"
      "body{font:15px system-ui,sans-serif;margin:2em;color:#1d2733}h2{font-size:17px}"
      "td,th{padding:4px 14px;text-align:right;border-bottom:1px solid "
      "#d5dae0}td:first-child{text-align:left}"
      "table{border-collapse:collapse}svg{max-width:900px;font-size:12px}line{stroke:#d5dae0}"
      "circle{fill:#3b6fb6;fill-opacity:.6}iframe{width:100%;height:1000px;border:1px solid "
      "#d5dae0}</style>\n";
  html += fmt::format("<h1>What if</h1>\n<p>{}</p>\n<table>", HtmlText(headline));
  std::string_view tag = "th";
  for (const Texts& row : table) {
    html += "<tr>";
    for (const std::string& cell : row) {
      html += fmt::format("<{0}{1}>{2}</{0}>", tag,
                          row.size() == 2 && &cell == &row[1] ? " colspan=6" : "", HtmlText(cell));
    }
    html += "</tr>\n";
    tag = "td";
  }
  html += fmt::format("</table>\n<p>{}</p>\n", HtmlText(kLegend));
  std::string below;
  for (const auto& [heading, lines] : remarks) {
    if (lines.empty()) continue;
    std::string& part = heading.starts_with("FAILED") ? html : below;
    part += fmt::format("<h2>{}</h2>\n<ul>", heading);
    for (const std::string& line : lines) part += fmt::format("<li>{}</li>\n", HtmlText(line));
    part += "</ul>\n";
  }
  return html + plots + below + links + "</html>\n";
}

std::string PlotsOf(const Study& study, std::string_view suffix) {
  return fmt::format(
      "<h2>The outage of each seed{0}</h2>\n{1}<h2>The lost writes of each seed{0}</h2>\n{2}",
      suffix, DistributionSvg(study, Measure::kOutage), DistributionSvg(study, Measure::kLost));
}

JsonText StudyObject(const Study& study) {
  const Setting& setting = study.setting;
  const auto finding_json = [&study](const Finding& one) { return FindingJson(study, one); };
  const JsonMembers simulated(setting.options.simulated.begin(), setting.options.simulated.end());
  Texts left_out;
  for (const auto& [why, names] : setting.options.left_out)
    left_out.insert(left_out.end(), names.begin(), names.end());
  return JsonObject({{"format", 1},
                     {"server", setting.server()},
                     {"simulates", ServerTitle(study)},
                     {"passed", study.passed()},
                     {"first_seed", study.first_seed},
                     {"last_seed", study.last_seed},
                     {"writes_per_second", setting.writes_per_second},
                     {"data_bytes", setting.data.bytes},
                     {"nodes", setting.site.Nodes().size()},
                     {"shards", setting.site.shards.size()},
                     {"witnesses", setting.site.Count(LayoutRole::kWitness)},
                     {"endpoints", setting.site.Count(LayoutRole::kEndpoint)},
                     {"zones", JsonArray(setting.site.Zones())},
                     {"faults", JsonArray(study.findings, finding_json)},
                     {"warnings", JsonArray(WarningsOf(study))},
                     {"advice", JsonArray(study.advice, AdviceJson)},
                     {"options", JsonObject(simulated)},
                     {"options_left_out", JsonArray(left_out)},
                     {"notes", JsonArray(NotesOf(setting))}});
}

std::string JunitSuite(const Study& study) {
  const std::string_view name = study.setting.valkey ? "whatif.valkey" : "whatif";
  const std::vector<Texts> table = TableOf(study);
  std::string cases;
  size_t failed = 0, skipped = 0;
  for (size_t i = 0; i < study.findings.size(); ++i) {
    const Finding& finding = study.findings[i];
    cases += fmt::format("    <testcase classname=\"{}\" name=\"{}\">", name,
                         RowOf(finding.question).title);
    if (!finding.fails.empty()) {
      ++failed;
      cases += fmt::format("<failure message=\"{}\"/>",
                           XmlText(fmt::format("{}", fmt::join(finding.fails, "; "))));
    } else if (finding.trials.empty()) {
      ++skipped;
      cases += fmt::format("<skipped message=\"{}\"/>", XmlText(finding.not_asked));
    }
    cases += "<system-out>";
    for (size_t cell = 1; finding.has_figures() && cell < table[0].size(); ++cell) {
      cases += fmt::format("{}: {}\n", table[0][cell], table[i + 1][cell]);
    }
    cases += "</system-out></testcase>\n";
  }
  return fmt::format(
      "  <testsuite name=\"{}\" tests=\"{}\" failures=\"{}\" skipped=\"{}\">\n{}"
      "    <system-out>{}</system-out>\n  </testsuite>\n",
      name, study.findings.size(), failed, skipped, cases, XmlText(StudyText(study)));
}

}  // namespace

std::string StudyText(const Study& study) {
  return ReportText(StudyHeadline(study), TableOf(study), RemarksOf(study), 19);
}

std::string ComparisonText(const Study& valkey, const Study& norn) {
  return ReportText(ComparisonHeadline(norn), TableOf(valkey, norn), RemarksOf(valkey, norn), 20);
}

std::string StudyJson(const Study& study) { return StudyObject(study).text() + "\n"; }

std::string ComparisonJson(const Study& valkey, const Study& norn) {
  const JsonText servers =
      JsonObject({{"valkey", StudyObject(valkey)}, {"norn", StudyObject(norn)}});
  const bool passed = valkey.passed() && norn.passed();
  return JsonObject({{"format", 1}, {"passed", passed}, {"servers", servers}}).text() + "\n";
}

std::string StudyJunit(std::span<const Study> studies) {
  std::string suites;
  size_t tests = 0, failed = 0;
  for (const Study& study : studies) {
    suites += JunitSuite(study);
    tests += study.findings.size();
    for (const Finding& finding : study.findings) failed += finding.fails.empty() ? 0 : 1;
  }
  return fmt::format(
      "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"norn-sim whatif\" "
      "tests=\"{}\" failures=\"{}\">\n{}</testsuites>\n",
      tests, failed, suites);
}

Trial ShownTrial(const Finding& finding) {
  const auto odd = std::ranges::find_if(finding.trials,
                                        [](const Trial& trial) { return trial.problem[0] != 0; });
  return odd != finding.trials.end() ? *odd : finding.At(100, Measure::kOutage);
}

std::string StudyPage(const Study& study, bool run_pages) {
  return ReportPage(StudyHeadline(study), TableOf(study), RemarksOf(study), PlotsOf(study, ""),
                    RunLinks(study, run_pages));
}

std::string ComparisonPage(const Study& valkey, const Study& norn) {
  return ReportPage(ComparisonHeadline(norn), TableOf(valkey, norn), RemarksOf(valkey, norn),
                    PlotsOf(valkey, " (Valkey)") + PlotsOf(norn, " (norn)"),
                    "<p>The worst runs: <a href=\"valkey/index.html\">Valkey</a>, "
                    "<a href=\"norn/index.html\">norn</a></p>\n");
}

}  // namespace norn::scenarios
