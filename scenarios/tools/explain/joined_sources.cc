#include "scenarios/tools/explain/joined_sources.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using Line = LogSource::Line;

constexpr int64_t kSecondNs = 1'000'000'000;
// Between a decision and its line in the log, or the start of a process and that of its part in the cluster.
constexpr int64_t kLateNs = 5 * kSecondNs;

using TimesByText = std::map<std::string, std::vector<int64_t>>;

TimesByText TimesOf(const std::vector<Line>& lines) {
  TimesByText times;
  for (const Line& line : lines) {
    if (!line.text.empty()) times[line.text].push_back(line.at_ns);
  }
  return times;
}

// How much later the log shows what both have; where texts repeat, what most pairs say.
int64_t ZoneOf(const std::vector<Line>& log, const TimesByText& recorded) {
  std::map<int64_t, size_t> votes;
  for (const Line& line : log) {
    const auto same = recorded.find(line.text);
    if (same == recorded.end()) continue;
    for (const int64_t at_ns : same->second) {
      const int64_t ns = line.at_ns - at_ns;
      const int64_t steps =
          (ns + (ns < 0 ? -1 : 1) * Incident::kZoneStepNs / 2) / Incident::kZoneStepNs;
      if (std::llabs(ns - steps * Incident::kZoneStepNs) <= kLateNs)
        ++votes[steps * Incident::kZoneStepNs];
    }
  }
  const auto most = std::ranges::max_element(
      votes, [](const auto& a, const auto& b) { return a.second < b.second; });
  return most == votes.end() ? 0 : most->first;
}

// A recording tells starts and pauses without the log's text.
bool HasOwnWords(const Line& line) {
  return line.meaning && line.meaning->fact == LogMeaning::Fact::kEvent &&
         (line.meaning->kind == Kind::kStarted || line.meaning->kind == Kind::kStoodStill);
}

// Lines of the log that `recorded` has too, at about that time.
bool IsIn(const Line& line, const LogSource& recorded, const TimesByText& texts) {
  const auto is_near = [&line](int64_t at_ns) { return std::llabs(at_ns - line.at_ns) <= kLateNs; };
  if (HasOwnWords(line)) {
    return std::ranges::any_of(recorded.lines, [&](const Line& other) {
      return other.meaning && other.meaning->kind == line.meaning->kind && is_near(other.at_ns);
    });
  }
  const auto same = texts.find(line.text);
  return same != texts.end() && std::ranges::any_of(same->second, is_near);
}

// A crash report has no time, so it follows the log's line before it. Moves it to the end of that process's recording.
void DateCrashes(LogSource& log, const LogSource& recorded) {
  for (Line& line : log.lines) {
    if (!line.meaning || line.meaning->kind != Kind::kCrashed ||
        line.meaning->amount != Incident::kUndated)
      continue;
    const auto start = std::ranges::find_if(recorded.lines, [&line](const Line& later) {
      return later.at_ns > line.at_ns && later.meaning && later.meaning->kind == Kind::kStarted;
    });
    const int64_t end_ns = start == recorded.lines.end() ? recorded.last_ns : start->before_ns;
    const auto goes_on = [&](const Line& later) { return &later > &line && later.at_ns <= end_ns; };
    // The recording lacks that process, or has not noted its restart.
    if (end_ns == LogSource::kNeverNs || std::ranges::any_of(log.lines, goes_on)) continue;
    if (end_ns + kSecondNs > line.at_ns) line.meaning->of = Incident::kEndsRecording;
    line.at_ns = std::max(line.at_ns, end_ns + 1);
  }
}

void Join(LogSource& log, LogSource recorded) {
  const TimesByText texts = TimesOf(recorded.lines);
  const int64_t zone_ns = ZoneOf(log.lines, texts);
  for (Line& line : log.lines) {
    line.at_ns -= zone_ns;
    if (line.before_ns != LogSource::kNeverNs) line.before_ns -= zone_ns;
  }
  if (!log.lines.empty()) log.log_begin_ns = log.lines.front().at_ns;
  DateCrashes(log, recorded);
  std::erase_if(log.lines, [&](const Line& line) { return IsIn(line, recorded, texts); });
  log.lines.insert(log.lines.end(), std::make_move_iterator(recorded.lines.begin()),
                   std::make_move_iterator(recorded.lines.end()));
  std::ranges::stable_sort(log.lines, {}, &Line::at_ns);
  log.paths.insert(log.paths.end(), recorded.paths.begin(), recorded.paths.end());
  log.primary = recorded.primary;
  if (!log.zone_s) log.zone_s = zone_ns / kSecondNs;
  if (log.last_ns != LogSource::kNeverNs) log.last_ns -= zone_ns;
  log.last_ns = std::max(log.last_ns, recorded.last_ns);
}

}  // namespace

void JoinSources(std::vector<LogSource>& logs, std::vector<LogSource> recorded) {
  for (LogSource& log : logs) {
    if (!log.lines.empty()) log.log_begin_ns = log.lines.front().at_ns;
  }
  for (LogSource& source : recorded) {
    const auto same = std::ranges::find(logs, source.id, &LogSource::id);
    if (same == logs.end() || source.id.empty()) {
      logs.push_back(std::move(source));
    } else {
      Join(*same, std::move(source));
    }
  }
}

void DropRetoldVotes(Incident& incident) {
  const auto key = [](const Incident::Event& event) {
    return std::tuple(event.node, event.about, event.epoch);
  };
  std::set<std::tuple<size_t, size_t, uint64_t>> recorded;
  for (const Incident::Event& event : incident.events) {
    if (event.is_vote() && event.line.empty()) recorded.insert(key(event));
  }
  std::erase_if(incident.events, [&](const Incident::Event& event) {
    return event.is_vote() && !event.line.empty() && recorded.contains(key(event));
  });
}

}  // namespace norn::scenarios
