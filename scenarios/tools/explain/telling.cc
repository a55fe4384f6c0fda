#include "scenarios/tools/explain/telling.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "scenarios/testbed/trace/page/json_text.h"
#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/explain/entry/log_entry.h"
#include "scenarios/tools/explain/sentences.h"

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
  return incident.has_times && !incident.events.empty() ? ClockText(incident, at_ns) + "  " : "";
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

// Names the logs that begin after `trouble_ns`, and the nodes that have only a recording where others have logs.
std::string LateLogsText(const Incident& incident, int64_t trouble_ns) {
  std::string text;
  std::vector<std::string> recorded;
  bool has_logs = false;
  for (size_t i = 0; i < incident.nodes.size(); ++i) {
    const Incident::Node& node = incident.nodes[i];
    if (node.sources.empty()) continue;
    if (node.log_begin_ns == INT64_MAX) {
      if (node.sources[0].ends_with(".rec")) recorded.push_back(node.name);
      continue;
    }
    has_logs = true;
    if (incident.HasLogAt(i, trouble_ns)) continue;
    text += fmt::format(" The log of {} begins only at {}.", node.name,
                        ClockText(incident, node.log_begin_ns - node.clock_ahead_ns));
  }
  if (has_logs && !recorded.empty())
    text += fmt::format(" Of {} there is only a recording.", ListText(recorded));
  return text;
}

// Whose view is missing. `trouble_ns`: when the first trouble that is told began.
std::string SourcesText(const Incident& incident, int64_t trouble_ns, size_t width) {
  std::vector<std::string> with, without;
  for (const Incident::Node& node : incident.nodes) {
    (node.sources.empty() ? without : with).push_back(node.name);
  }
  if (with.empty()) return "Told from CLUSTER NODES alone.\n";
  std::string text = fmt::format("Told from the {} of {}.", KindsText(incident), ListText(with));
  if (!without.empty()) text += fmt::format(" There is no log of {}.", ListText(without));
  text += LateLogsText(incident, trouble_ns);
  if (incident.has_gaps) text += " A log lacks lines between others.";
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

// Explains the reasons that the text names in brackets.
std::string ReasonsText(const std::string& told, size_t width) {
  std::string text;
  for (const ReasonRow& row : Reasons()) {
    if (told.find(ReasonText(row.reason)) != std::string::npos)
      text += Fold("  ", fmt::format("[{}] {} {}", row.name, row.meaning, row.remedy), width);
  }
  return text.empty() ? "" : "\nReasons, and what helps\n" + text;
}

// By Episode::State.
constexpr std::array<std::string_view, 5> kStateLabels = {"DOWN", "DATA LOST", "NOT KNOWN",
                                                          "AT RISK", "SERVED"};

constexpr int kFirstStepRank = 3;
constexpr int kSecondStepRank = 6;

// Lines of an episode that stay together.
struct Piece {
  std::string text;
  int rank = 0;  // the summary takes the lowest that fit; 0: never
};

// The state, the headline, the data, the causes, the steps and the details. A command is never folded.
std::vector<Piece> PiecesOf(const Incident& incident, const Episode& episode, size_t width) {
  std::vector<Piece> pieces;
  const auto add = [&](const std::string& lead, const std::string& text, int rank) {
    pieces.push_back({text.empty() ? "" : Fold(lead, text, width), rank});
  };
  const bool past = episode.state == Episode::State::kPast;
  add(past ? "" : fmt::format("{}: ", kStateLabels[static_cast<size_t>(episode.state)]),
      past ? "" : episode.now, 1);
  add(TimeLead(incident, episode.at_ns), episode.headline,
      episode.state <= Episode::State::kDataLost ? 8 : 1);
  add("  Data:  ", episode.data, 4);
  for (const std::string& cause : episode.causes)
    add("  Cause: ", cause, &cause == &episode.causes[0] ? 2 : 7);
  const std::string indent(9, ' ');
  for (const Step& step : episode.steps) {
    const std::ptrdiff_t index = &step - episode.steps.data();
    add(fmt::format("  Do: {}. ", index + 1), step.text,
        index == 0   ? kFirstStepRank
        : index == 1 ? kSecondStepRank
                     : 0);
    if (!step.command.empty())
      pieces.back().text +=
          absl::StrReplaceAll(indent + step.command, {{"\n", "\n" + indent}}) + "\n";
  }
  for (const std::string& detail : episode.details) {
    const bool answers = detail.starts_with("- ");
    add(answers ? "  - " : "  ", detail.substr(answers ? 2 : 0), 0);
  }
  return pieces;
}

// Returns the first lines: as much of the worst episode as fits, and the states of the next two. Empties the pieces that it takes.
std::string TakeSummary(const Episodes& episodes, std::vector<std::vector<Piece>>& pieces) {
  constexpr int kOthersRank = 5, kRanks = 9;
  std::vector<size_t> order;
  for (size_t i = episodes.size(); i-- > 0;) order.push_back(i);
  std::ranges::stable_sort(order, {}, [&](size_t i) {
    const Episode& one = episodes[i];
    return std::tuple(std::min(one.state, Episode::State::kAtRisk), !one.data_unknown, one.state,
                      one.failover && !one.failover->failed && !one.failover->is_takeover(),
                      one.causes.empty());
  });
  std::vector<Piece*> shown;
  for (size_t at = 0; at < std::min<size_t>(order.size(), 3); ++at) {
    shown.push_back(&pieces[order[at]][0]);
    if (at > 0) shown.back()->rank = kOthersRank;
  }
  for (size_t i = 1; i < pieces[order[0]].size(); ++i) shown.push_back(&pieces[order[0]][i]);
  // One line may have to count the other states.
  auto room = static_cast<std::ptrdiff_t>(Telling::kSummaryLines) - (episodes.size() > 1 ? 1 : 0);
  std::string text, more;
  if (episodes[order[0]].data_unknown && episodes[order[0]].state >= Episode::State::kAtRisk) {
    text = "NOT KNOWN: These logs do not say whether acknowledged writes were lost.\n";
    --room;
  }
  std::set<const Piece*> taken;
  for (int rank = 1; rank < kRanks; ++rank) {
    for (const Piece* piece : shown) {
      const std::ptrdiff_t lines = std::ranges::count(piece->text, '\n');
      if (piece->rank != rank || (lines > room && rank > 1)) continue;
      // A riskier step is never shown without the safer one.
      if (rank == kSecondStepRank && std::ranges::count(taken, kFirstStepRank, &Piece::rank) == 0)
        continue;
      room -= lines;
      taken.insert(piece);
    }
  }
  for (Piece* piece : shown) text += taken.contains(piece) ? std::exchange(piece->text, "") : "";
  std::map<Episode::State, size_t> counts;
  for (const size_t i : order) {
    if (!pieces[i][0].text.empty()) ++counts[episodes[i].state];
  }
  for (const auto& [state, count] : counts)
    more += fmt::format("{} {} {}", more.empty() ? "More below:" : ",", count,
                        kStateLabels[static_cast<size_t>(state)]);
  return text + (more.empty() ? "" : more + ".\n");
}

// ---- JSON: tools.md describes the fields; they are only ever added to ----

// By Episode::State, Failover::Outcome, and Claim from kNoData on.
constexpr std::array kJsonStates = {"down", "data_lost", "not_known", "at_risk", "served", "past"};
constexpr std::array kJsonOutcomes = {"not_known", "took_over", "likely_took_over", "returned",
                                      "no_takeover"};
constexpr std::array kJsonData = {"none", "all", "old", "lacks_writes", "recent", "not_known"};
constexpr std::array kJsonLosses = {"lost", "not_known", "none"};  // by WriteLoss

JsonText TextOrNull(std::string_view text) { return text.empty() ? nullptr : JsonText(text); }

struct IncidentJson {
  const Incident& incident;

  JsonText Time(int64_t at_ns) const {
    if (!incident.has_times || at_ns == Failover::kNever || incident.events.empty()) return nullptr;
    const int64_t local_ns = at_ns + incident.zone_s.value_or(0) * 1'000'000'000;
    return (incident.has_dates ? ShownDateText(local_ns) + " " : "") + TimeOfDayText(local_ns);
  }
  JsonText Name(size_t node) const {
    return node == Incident::kNoNode ? nullptr : JsonText(incident.nodes[node].name);
  }

  JsonText Of(const Evidence& found) const {
    return JsonObject({{"rule", found.rule},
                       {"time", Time(found.at_ns)},
                       {"node", Name(found.line ? found.line->node : found.node)},
                       {"line", TextOrNull(found.line ? found.line->line : "")}});
  }

  JsonText Of(const Failover& one) const {
    const bool timed = one.has_outage() && one.end_known && incident.has_times;
    const char* const data =
        one.data
            ? kJsonData[static_cast<size_t>(one.data->claim) - static_cast<size_t>(Claim::kNoData)]
            : "not_known";
    return JsonObject(
        {{"outcome", kJsonOutcomes[static_cast<size_t>(one.outcome)]},
         {"primary", TextOrNull(OldPrimaryText(incident, one, ""))},
         {"primary_proved", one.primary != Incident::kNoNode && !one.guessed},
         {"winner", Name(one.winner)},
         {"requested", one.requested},
         {"served", Time(one.served_ns)},
         {"outage_ms", timed ? JsonText((one.served_ns - one.begin.at_ns) / 1'000'000) : nullptr},
         {"outage_exact", timed && one.begin.basis == net::status::OutageBegin::Basis::kFailure},
         {"outage_counted_from",
          TextOrNull(timed ? net::status::kOutageBasisNames.at(static_cast<size_t>(one.begin.basis))
                           : "")},
         {"data", data},
         {"evidence",
          JsonArray(one.evidence, [this](const Evidence& found) { return Of(found); })}});
  }

  JsonText Of(const Episode& one) const {
    const auto step_of = [](const Step& step) {
      return JsonObject({{"text", step.text}, {"command", TextOrNull(step.command)}});
    };
    return JsonObject({{"time", Time(one.at_ns)},
                       {"state", kJsonStates[static_cast<size_t>(one.state)]},
                       {"now", TextOrNull(one.now)},
                       {"headline", TextOrNull(one.headline)},
                       {"data", TextOrNull(one.data)},
                       {"causes", JsonArray(one.causes)},
                       {"steps", JsonArray(one.steps, step_of)},
                       {"details", JsonArray(one.details)},
                       {"failover", one.failover ? Of(*one.failover) : nullptr}});
  }
};

}  // namespace

Telling::Telling(const Incident& incident, const TellingOptions& options)
    : incident_(incident),
      options_(options),
      roles_(incident),
      failovers_(FindFailovers(incident)) {
  const std::vector<const Failover*> last = LastOfShards(incident, failovers_, options.to_ns);
  for (const Failover& one : failovers_)
    episodes_.push_back(EpisodeOf(incident, roles_, one, std::ranges::count(last, &one) > 0));
  AddSentinels(incident, roles_, episodes_);
  AddTroubles(incident, roles_, episodes_);
  AddSyncEpisodes(incident, options.to_ns, episodes_);
  std::erase_if(episodes_, [&options](const Episode& one) {
    const bool lasts =
        one.state != Episode::State::kDataLost && one.state < Episode::State::kServed;
    const int64_t end_ns = one.failover ? one.failover->served_ns : one.at_ns;
    return one.at_ns > options.to_ns || (end_ns < options.from_ns && !lasts);
  });
  for (Episode& one : episodes_) {
    if (one.failover != nullptr) one.at_ns = std::min(one.at_ns, one.failover->begin.at_ns);
    if (one.state == Episode::State::kServed && one.data_unknown && one.failover &&
        one.failover->data)
      one.state = Episode::State::kAtRisk;
  }
  std::ranges::stable_sort(episodes_, {}, &Episode::at_ns);
}

Episode::State Telling::state() const {
  if (episodes_.empty()) return Episode::State::kPast;
  return std::ranges::min_element(episodes_, {}, &Episode::state)->state;
}

WriteLoss Telling::loss() const {
  if (std::ranges::count(episodes_, Episode::State::kDataLost, &Episode::state) > 0)
    return WriteLoss::kLost;
  const bool unknown =
      state() < Episode::State::kAtRisk || std::ranges::any_of(episodes_, &Episode::data_unknown);
  return unknown ? WriteLoss::kNotKnown : WriteLoss::kNone;
}

std::string Telling::Text() const {
  const size_t width = options_.width;
  std::vector<std::vector<Piece>> pieces;
  for (const Episode& episode : episodes_) pieces.push_back(PiecesOf(incident_, episode, width));
  std::string text = episodes_.empty()
                         ? "These logs do not show a primary that failed or was replaced.\n"
                         : TakeSummary(episodes_, pieces);
  constexpr std::string_view kNoMajority = "  Cause: No majority";
  std::string rest;
  for (size_t i = 0; i < episodes_.size(); ++i) {
    std::string lines;
    for (const Piece& piece : pieces[i]) {
      // The shards that lack a majority lack the same one.
      const bool said = episodes_[i].state == Episode::State::kDown &&
                        piece.text.starts_with(kNoMajority) &&
                        (text + rest + lines).find(kNoMajority) != std::string::npos;
      if (!said) lines += piece.text;
    }
    // What is left of an episode needs its first line again.
    if (lines.starts_with("  ") && episodes_.size() > 1) {
      lines =
          Fold(TimeLead(incident_, episodes_[i].at_ns),
               episodes_[i].headline.empty() ? episodes_[i].now : episodes_[i].headline, width) +
          lines;
    }
    rest += lines;
  }
  if (!rest.empty()) text += "\nIn detail\n" + rest;
  const auto first = std::ranges::find_if(episodes_, [this](const Episode& one) {
    return one.at_ns > incident_.begin_ns || one.failover != nullptr;
  });
  const int64_t trouble_ns = first == episodes_.end() ? incident_.end_ns : first->at_ns;
  text += ReasonsText(text, width) + "\n" + SourcesText(incident_, trouble_ns, width) +
          ClocksText(incident_, width);
  if (incident_.events.empty()) return text;
  return text + "\nWhat happened\n" + StoryText(incident_, roles_, options_);
}

std::string Telling::Json() const {
  const IncidentJson json{incident_};
  const auto node_of = [](const Incident::Node& node) {
    return JsonObject({{"name", node.name},
                       {"id", TextOrNull(node.id)},
                       {"address", TextOrNull(node.address)},
                       {"has_log", !node.sources.empty()},
                       {"clock_ahead_ms", node.clock_ahead_ns / 1'000'000}});
  };
  const JsonText answer = JsonObject(
      {{"state", kJsonStates[static_cast<size_t>(state())]},
       {"loss", kJsonLosses[static_cast<size_t>(loss())]},
       {"logs_end", json.Time(incident_.end_ns)},
       {"nodes", JsonArray(incident_.nodes, node_of)},
       {"episodes", JsonArray(episodes_, [&json](const Episode& one) { return json.Of(one); })}});
  return answer.text() + "\n";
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
