#include "scenarios/tools/explain/telling.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "scenarios/tools/explain/advice.h"
#include "scenarios/tools/explain/answers.h"
#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/explain/entry/log_entry.h"
#include "scenarios/tools/explain/failovers.h"
#include "scenarios/tools/explain/headlines.h"
#include "scenarios/tools/explain/no_election.h"
#include "scenarios/tools/explain/role_book.h"
#include "scenarios/tools/explain/sentences.h"
#include "scenarios/tools/explain/sentinel.h"
#include "scenarios/tools/explain/sync_answers.h"

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using Event = Incident::Event;

constexpr int64_t kSecondNs = 1'000'000'000;
// What several nodes do within this time is told in one sentence.
constexpr int64_t kTogetherNs = kSecondNs;
// Behind so much silence a new paragraph begins.
constexpr int64_t kPauseNs = 60 * kSecondNs;

// Words in lines of at most `width`, the first behind `lead`, the others under it.
std::string Fold(const std::string& lead, const std::string& text, size_t width) {
  std::string folded = lead;
  size_t column = lead.size();
  for (size_t at = 0; at < text.size();) {
    const size_t end = std::min(text.find(' ', at), text.size());
    if (column + (end - at) > width && column > lead.size()) {
      folded.back() = '\n';
      folded += std::string(lead.size(), ' ');
      column = lead.size();
    }
    folded += text.substr(at, end - at) + " ";
    column += end - at + 1;
    at = end + 1;
  }
  folded.back() = '\n';
  return folded;
}

std::string TimeLead(const Incident& incident, int64_t at_ns) {
  return incident.has_times ? ClockText(incident, at_ns) + "  " : "";
}

struct Told {
  const Event* event;
  std::vector<size_t> nodes;
};

// Repeats within a moment are one event to people.
bool Lasts(const Event& event) {
  return event.times > 1 && event.until_ns - event.at_ns > kTogetherNs;
}

// Whether the sentence names the primary that the node follows.
bool NamesPrimary(Kind kind) { return kind >= Kind::kLosesPrimary && kind <= Kind::kResumes; }

class Gathering {
 public:
  Gathering(const Incident& incident, const RoleBook& roles) : incident_(incident), roles_(roles) {}

  std::vector<Told> Gather() {
    for (const Event& event : incident_.events) {
      if (event.kind != Kind::kLastSign || incident_.IsMissed(event)) Take(event);
    }
    for (Told& told : told_) std::sort(told.nodes.begin(), told.nodes.end());
    return std::move(told_);
  }

 private:
  bool IsSame(const Event& a, const Event& b) const {
    return a.kind == b.kind && a.about == b.about && a.from == b.from && a.epoch == b.epoch &&
           a.reason == b.reason && a.details == b.details && a.amount == b.amount &&
           (!NamesPrimary(a.kind) || PrimaryText(incident_, roles_, a.node, a.at_ns) ==
                                         PrimaryText(incident_, roles_, b.node, b.at_ns));
  }

  void Take(const Event& event) {
    for (auto one = told_.rbegin(); one != told_.rend(); ++one) {
      if (event.at_ns - one->event->at_ns > kTogetherNs) break;
      if (Lasts(event) || !IsSame(*one->event, event)) continue;
      if (std::find(one->nodes.begin(), one->nodes.end(), event.node) == one->nodes.end()) {
        one->nodes.push_back(event.node);
      }
      return;
    }
    told_.push_back({&event, {event.node}});
  }

  const Incident& incident_;
  const RoleBook& roles_;
  std::vector<Told> told_;
};

std::string RepeatText(const Incident& incident, const Event& event) {
  if (!Lasts(event)) return "";
  return fmt::format(" ({} times until {})", event.times, ClockText(incident, event.until_ns));
}

std::string StoryText(const Incident& incident, const RoleBook& roles,
                      const TellingOptions& options) {
  std::string text, date;
  int64_t before_ns = incident.begin_ns;
  for (const Told& told : Gathering(incident, roles).Gather()) {
    const Event& event = *told.event;
    const std::string sentence = SentenceOf(incident, roles, event, told.nodes);
    if (sentence.empty() || event.at_ns < options.from_ns || event.at_ns > options.to_ns) continue;
    const std::string today = ShownDateText(event.at_ns + incident.zone_s.value_or(0) * kSecondNs);
    if (today != date && incident.has_dates && incident.has_times) {
      text += fmt::format("{}{}\n", date.empty() ? "" : "\n", today);
      date = today;
    } else if (event.at_ns - before_ns > kPauseNs) {
      text += "\n";
    }
    before_ns = event.at_ns;
    text += Fold("  " + TimeLead(incident, event.at_ns), sentence + RepeatText(incident, event),
                 options.width);
  }
  return text;
}

std::string ClocksText(const Incident& incident, size_t width) {
  std::string text;
  for (const Incident::Node& node : incident.nodes) {
    if (node.clock_ahead_ns == 0) continue;
    text += Fold(
        "  ",
        fmt::format("The clock of {} was {} {}; its times are corrected here.", node.name,
                    SpanText(node.clock_ahead_ns), node.clock_ahead_ns > 0 ? "ahead" : "behind"),
        width);
  }
  return text;
}

// "logs", "recordings", "logs and recordings".
std::string KindsText(const Incident& incident) {
  std::set<std::string> kinds;
  for (const Incident::Node& node : incident.nodes) {
    for (const std::string& path : node.sources) {
      kinds.insert(path.ends_with(".rec") ? "recordings" : "logs");
    }
  }
  return ListText({kinds.begin(), kinds.end()});
}

// Whose view is missing.
std::string SourcesText(const Incident& incident, size_t width) {
  std::vector<std::string> with, without;
  for (const Incident::Node& node : incident.nodes) {
    (node.sources.empty() ? without : with).push_back(node.name);
  }
  if (with.empty()) return "Told from CLUSTER NODES alone.\n";
  std::string text = fmt::format("Told from the {} of {}.", KindsText(incident), ListText(with));
  if (!without.empty()) text += fmt::format(" There is no log of {}.", ListText(without));
  if (incident.skipped_lines > 0) {
    text += fmt::format(" Skipped: {} line{} that {} not from a log.", incident.skipped_lines,
                        incident.skipped_lines == 1 ? "" : "s",
                        incident.skipped_lines == 1 ? "is" : "are");
  }
  if (!incident.has_times) text += " The lines have no times.";
  if (std::ranges::all_of(incident.nodes, [](const Incident::Node& node) {
        return node.sources.empty() || node.only_warnings;
      })) {
    text +=
        " All lines are warnings. With loglevel warning, norn, Valkey and Redis since 7.2 log "
        "neither a takeover nor that the cluster is up again.";
  }
  return Fold("", text, width);
}

std::string ReasonsText(const std::set<Reason>& named, size_t width) {
  std::string text;
  for (const Reason reason : named) {
    const ReasonRow& row = RowOf(reason);
    text += Fold("  ", fmt::format("[{}] {} {}", row.name, row.meaning, row.remedy), width);
  }
  return text.empty() ? "" : "\nReasons, and what helps\n" + text;
}

// Tells of the nodes with such a log whose last cluster state is down. "": there are none.
std::string DownText(const Incident& incident, bool only_warnings) {
  std::map<size_t, const Event*> states;  // by node
  for (const Event& event : incident.events) {
    if (event.kind == Kind::kClusterUp || event.kind == Kind::kClusterDown)
      states[event.node] = &event;
  }
  std::vector<size_t> down;
  int64_t since_ns = INT64_MAX;
  for (const auto& [node, event] : states) {
    if (event->kind != Kind::kClusterDown || incident.nodes[node].only_warnings != only_warnings)
      continue;
    down.push_back(node);
    since_ns = std::min(since_ns, event->at_ns);
  }
  if (down.empty()) return "";
  if (only_warnings) {
    return fmt::format(
        "The cluster went down for {} at {}. Whether it is up again is not known from warnings "
        "alone: CLUSTER INFO would settle it.",
        NamesText(incident, down), ClockText(incident, since_ns));
  }
  return fmt::format(
      "The last cluster state that {} logged is down, from {} on (commands get CLUSTERDOWN).",
      NamesText(incident, down), ClockText(incident, since_ns));
}

// Which slots are served, before why and how: what one wants to know first at night.
std::string EndText(const Incident& incident, const std::vector<Failover>& failovers,
                    size_t width) {
  std::string text;
  for (const std::string& state : SentinelStates(incident)) text += Fold("  ", state, width);
  std::vector<size_t> open;
  for (const Failover& failover : LastOfShards(incident, failovers)) {
    const bool known = failover.outcome != Failover::Outcome::kNotKnown ||
                       UpAgainAfter(incident, failover) != nullptr;
    if (known) {
      text += Fold("  ", StateOf(incident, failover), width);
    } else if (failover.primary == Incident::kNoNode) {
      text += Fold("  ", StateOf(incident, failover), width);
    } else if (failover.seen_again_ns == Failover::kNever) {
      open.push_back(failover.primary);
    }
  }
  if (!open.empty()) {
    text += Fold("  ",
                 fmt::format("The slots of {}: not known whether they have a primary.",
                             NamesText(incident, open)),
                 width);
  }
  for (const ListedOutage& outage : ListedOutages(incident, failovers)) {
    text += Fold("  ", outage.state, width);
    for (const std::string& reason : outage.reasons) text += Fold("  - ", reason, width);
  }
  for (const bool only_warnings : {false, true}) {
    const std::string down = DownText(incident, only_warnings);
    if (!down.empty()) text += Fold("  ", down, width);
  }
  return text.empty() ? "" : "\nAt the end of the logs\n" + text;
}

}  // namespace

std::string TellIncident(const Incident& incident, const TellingOptions& options) {
  std::vector<Failover> failovers = FindFailovers(incident);
  std::erase_if(failovers, [&options](const Failover& failover) {
    return failover.from_ns() > options.to_ns || failover.served_ns < options.from_ns;
  });
  std::vector<SentinelAnswer> sentinels = SentinelAnswers(incident);
  if (failovers.empty() && sentinels.empty()) sentinels = LostPrimaries(incident);
  if (failovers.empty() && sentinels.empty()) sentinels = UnconfirmedFailures(incident);
  for (SentinelAnswer& restart : RestartedPrimaries(incident, failovers)) {
    sentinels.push_back(std::move(restart));
  }
  std::erase_if(sentinels,
                [&options](const SentinelAnswer& answer) { return answer.at_ns > options.to_ns; });
  std::ranges::stable_sort(sentinels, {}, &SentinelAnswer::at_ns);
  std::string text = SourcesText(incident, options.width) + ClocksText(incident, options.width);
  text += EndText(incident, failovers, options.width) + "\n";
  if (failovers.empty() && sentinels.empty() && ListedOutages(incident, failovers).empty()) {
    text +=
        Fold("", "These logs do not show a primary that failed or was replaced.", options.width);
  }
  const RoleBook roles(incident);
  std::set<Reason> named;
  for (const Failover& failover : failovers) {
    text +=
        Fold(TimeLead(incident, failover.from_ns()), HeadlineOf(incident, failover), options.width);
    for (const std::string& remark : RemarksOn(incident, failover, failovers)) {
      text += Fold("  ", remark, options.width);
    }
    for (const ReplicaAnswer& answer : AnswersOf(incident, roles, failover)) {
      text += Fold("  ", answer.question, options.width);
      named.insert(answer.named.begin(), answer.named.end());
      for (const std::string& reason : answer.reasons) {
        text += Fold("  - ", reason, options.width);
      }
    }
    const std::vector<std::string> advice = AdviceOf(incident, failover);
    if (!advice.empty()) text += "  What helps\n";
    for (const std::string& line : advice) text += Fold("  - ", line, options.width);
  }
  for (const SentinelAnswer& answer : sentinels) {
    text += Fold(TimeLead(incident, answer.at_ns), answer.headline, options.width);
    for (const std::string& reason : answer.reasons) text += Fold("  - ", reason, options.width);
  }
  for (const SyncFinding& answer : SyncAnswers(incident, options.from_ns, options.to_ns)) {
    text += Fold(TimeLead(incident, answer.at_ns), answer.text, options.width);
    if (!answer.advice.empty()) text += Fold("  - ", std::string(answer.advice), options.width);
  }
  text += ReasonsText(named, options.width);
  if (incident.events.empty()) return text;
  return text + "\nWhat happened\n" + StoryText(incident, roles, options);
}

std::optional<int64_t> ShownTime(const Incident& incident, std::string_view text) {
  const int64_t zone_ns = incident.zone_s.value_or(0) * kSecondNs;
  // A date has a dash, as the form that nodes log themselves.
  std::string whole(text);
  if (text.find('-') == text.npos) whole = DateText(incident.end_ns + zone_ns) + " " + whole;
  if (std::count(whole.begin(), whole.end(), ':') == 1) whole += ":00";
  std::string_view rest = whole;
  const std::optional<LogTime> time = TakeLogTime(rest);
  if (!time || !rest.empty()) return std::nullopt;
  return time->zone_s ? time->at_ns : time->at_ns - zone_ns;
}

}  // namespace norn::scenarios
