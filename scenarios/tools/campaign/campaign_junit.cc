#include "scenarios/tools/campaign/campaign_junit.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <vector>

#include "engine/base/plain_text.h"
#include "scenarios/testbed/trace/page/json_text.h"

namespace norn::scenarios {
namespace {

constexpr size_t kCommandsShown = 5;

// By check: the failures of one story, the biggest group first.
using Failures = std::map<std::string, std::vector<const FinishedRun*>>;

std::string CaseText(const CampaignSummary& summary, const CampaignSession& session,
                     const std::string& story, const std::string& name,
                     const std::vector<const FinishedRun*>& runs) {
  const std::string head =
      fmt::format("    <testcase classname=\"{}\" name=\"{}\"", XmlText(story), XmlText(name));
  if (runs.empty()) return head + "/>\n";
  std::string commands;
  for (size_t i = 0; i < std::min(runs.size(), kCommandsShown); ++i) {
    commands += CommandOf(summary, session, *runs[i]) + "\n" + runs[i]->message + "\n";
  }
  return fmt::format("{}>\n      <failure message=\"{}\">{}</failure>\n    </testcase>\n", head,
                     XmlText(fmt::format("{} seeds: {}", runs.size(),
                                         runs[0]->message.substr(0, runs[0]->message.find('\n')))),
                     XmlText(commands));
}

// The worst outage and all losses of the story's seeds, as far as they were measured.
std::string FigureProperties(const CampaignSummary& summary, size_t story) {
  double outage_s = 0;
  for (const FinishedRun& run : summary.state.runs()) {
    if (run.story == story) outage_s = std::max(outage_s, OutageSeconds(run.totals));
  }
  const Totals& totals = summary.stories[story];
  std::string text;
  if (totals.outages_measured > 0) {
    text += fmt::format("<property name=\"worst_outage_s\" value=\"{:.3f}\"/>", outage_s);
  }
  if (!CountsLosses(totals)) return text;
  return text + fmt::format("<property name=\"writes_lost\" value=\"{}\"/>", totals.writes_lost);
}

struct Suite {
  std::string text;
  size_t cases = 0;
  size_t failed = 0;
};

Suite SuiteOf(const CampaignSummary& summary, const CampaignSession& session, size_t story) {
  const Scenario& scenario = summary.scenarios[story];
  Failures failures;
  // Checks that a story asks for pass where nothing is heard of them; crashes and the like are cases only when they happen.
  for (const CheckRow& row : kChecks) {
    if (scenario.Checks(std::string(row.name))) failures[std::string(row.name)];
  }
  for (const FailureGroup& group : summary.groups) {
    for (const FinishedRun* run : group.runs) {
      if (run->story == story) failures[run->check].push_back(run);
    }
  }
  Suite suite;
  for (const auto& [check, runs] : failures) {
    suite.text += CaseText(summary, session, scenario.name, check, runs);
    ++suite.cases;
    suite.failed += runs.empty() ? 0 : 1;
  }
  const Totals& totals = summary.stories[story];
  suite.text = fmt::format(
      "  <testsuite name=\"{}\" tests=\"{}\" failures=\"{}\" time=\"{:.3f}\">\n"
      "    <properties><property name=\"seeds\" value=\"{}\"/>{}</properties>\n{}  </testsuite>\n",
      XmlText(scenario.name), suite.cases, suite.failed, static_cast<double>(totals.wall_us) / 1e6,
      totals.runs, FigureProperties(summary, story), suite.text);
  return suite;
}

}  // namespace

// XML has no way to write most control characters, and no other bytes than UTF-8.
std::string XmlText(std::string_view text) {
  const bool utf8 = IsUtf8(text);
  std::string clean;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool control = byte < 0x20 && c != '\n' && c != '\t';
    clean += control || (byte >= 0x80 && !utf8) ? '?' : c;
  }
  return HtmlText(clean);
}

std::string CampaignJunit(const CampaignSummary& summary, const CampaignSession& session) {
  Suite all;
  for (size_t i = 0; i < summary.stories.size(); ++i) {
    const Suite suite = SuiteOf(summary, session, i);
    all.text += suite.text;
    all.cases += suite.cases;
    all.failed += suite.failed;
  }
  // Kinds of faults and checks that did nothing in a run of record fail the campaign, too.
  if (!summary.idlers.empty()) {
    std::string cases;
    for (const std::string& idler : summary.idlers) {
      cases += fmt::format(
          "    <testcase classname=\"record\" name=\"{0}\"><failure message=\"{0}\"/></testcase>\n",
          XmlText(idler));
    }
    all.text += fmt::format(
        "  <testsuite name=\"record\" tests=\"{0}\" failures=\"{0}\">\n{1}  </testsuite>\n",
        summary.idlers.size(), cases);
    all.cases += summary.idlers.size();
    all.failed += summary.idlers.size();
  }
  return fmt::format(
      "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
      "<testsuites name=\"norn-sim {}\" tests=\"{}\" failures=\"{}\" time=\"{:.3f}\">\n{}"
      "</testsuites>\n",
      session.verb, all.cases, all.failed, static_cast<double>(summary.all.wall_us) / 1e6,
      all.text);
}

}  // namespace norn::scenarios
