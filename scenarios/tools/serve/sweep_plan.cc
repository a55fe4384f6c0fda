#include "scenarios/tools/serve/sweep_plan.h"

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "engine/base/glob.h"

namespace norn::scenarios::suite {
namespace {

// A key has segments, and a segment has words.
constexpr std::string_view kSegmentEnds = ":{}/.";

std::vector<std::string_view> WordsOfKey(std::string_view key) {
  std::vector<std::string_view> words;
  for (size_t at = 0; at < key.size();) {
    size_t end = at;
    while (end < key.size() && absl::ascii_isalnum(key[end])) ++end;
    if (end > at) words.push_back(key.substr(at, end - at));
    at = end + 1;
  }
  return words;
}

bool IsHexNumber(std::string_view word) {
  return std::ranges::all_of(word, absl::ascii_isxdigit) &&
         std::ranges::any_of(word, absl::ascii_isdigit);
}

// Commands with which a suite prepares its server. Those that prepare a connection have no number at all.
bool PreparesServer(std::string_view name) {
  constexpr std::string_view kNames[] = {"acl",     "config",   "debug",  "echo",  "flushall",
                                         "flushdb", "function", "module", "reset", "script"};
  return std::ranges::count(kNames, name) > 0;
}

bool IsSkipped(const SentCommand& command, const std::string& pattern, const PointFilter& filter) {
  const auto matches = [&](const std::string& glob) {
    const auto begins = [&glob](const std::string& text) {
      return GlobMatch(glob, text, Case::kIgnore) || GlobMatch(glob + " *", text, Case::kIgnore);
    };
    return begins(command.shown) || begins(pattern);
  };
  return PreparesServer(command.name) || std::ranges::any_of(filter.skip, matches);
}

}  // namespace

CommandPatterns::CommandPatterns(std::span<const SentCommand> first,
                                 std::span<const SentCommand> second) {
  std::set<std::string_view> of_first;
  for (const SentCommand& command : first) {
    for (const std::string_view word : WordsOfKey(command.key)) of_first.insert(word);
  }
  for (const SentCommand& command : second) {
    for (const std::string_view word : WordsOfKey(command.key)) {
      if (of_first.contains(word)) constant_words_.emplace(word);
    }
  }
}

// One star stands for all from the first variable word to the last, since an id may have any number of dashes.
std::string CommandPatterns::OfSegment(std::string_view segment) const {
  const std::vector<std::string_view> words = WordsOfKey(segment);
  const auto varies = [this](std::string_view word) {
    return IsHexNumber(word) || !constant_words_.contains(word);
  };
  const auto first = std::ranges::find_if(words, varies);
  if (first == words.end()) return std::string(segment);
  const auto last = std::find_if(words.rbegin(), words.rend(), varies);
  const char* const from = first == words.begin() ? segment.begin() : std::prev(first)->end() + 1;
  const char* const to = last == words.rbegin() ? segment.end() : std::prev(last)->begin() - 1;
  return std::string(segment.begin(), from) + "*" + std::string(to, segment.end());
}

std::string CommandPatterns::Of(const SentCommand& command) const {
  // Whether a client sends a script's text depends on the server's cache.
  std::string text = command.name == "evalsha" ? "EVAL" : absl::AsciiStrToUpper(command.name);
  if (!command.key.empty()) text += ' ';
  for (std::string_view rest = command.key; !rest.empty();) {
    const size_t end = std::min(rest.find_first_of(kSegmentEnds), rest.size());
    text.append(OfSegment(rest.substr(0, end))).append(rest.substr(end, 1));
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  std::string pattern;
  for (const char c : absl::StripAsciiWhitespace(text)) {
    const bool kept = absl::ascii_isprint(c) && !absl::ascii_isdigit(c) && c != '|' && c != '*';
    if (kept || !pattern.ends_with('*')) pattern += kept ? c : '*';
  }
  return pattern.empty() ? "*" : pattern;
}

PlannedPoints PlanPoints(std::span<const SentCommand> commands, const CommandPatterns& patterns,
                         const PointFilter& filter) {
  std::vector<bool> tested(commands.size() + 2);  // by number
  std::vector<uint64_t> chosen;
  std::map<std::string, uint64_t> counts;
  uint64_t last_replica_read = 0;
  for (uint64_t number = 1; number <= commands.size(); ++number) {
    const SentCommand& command = commands[number - 1];
    const std::string pattern = patterns.Of(command);
    tested[number] = number >= filter.range.first && number <= filter.range.last &&
                     !IsSkipped(command, pattern, filter);
    if (tested[number] && ++counts[pattern] <= filter.sample) chosen.push_back(number);
    if (command.reads_replica) last_replica_read = number;
  }
  const auto applies = [&](CommandFault::Kind kind, uint64_t number) {
    const bool writes = commands[number - 1].writes;
    if (kind == CommandFault::Kind::kLoseLater) return writes && tested[number + 1];
    if (kind == CommandFault::Kind::kStaleRead) return writes && number < last_replica_read;
    if (kind == CommandFault::Kind::kUncommitted) return writes && filter.replies_await_replicas;
    return writes || kind != CommandFault::Kind::kLoseWrite;
  };
  PlannedPoints plan{{}, commands.size() - chosen.size()};
  for (const CommandFault& fault : kCommandFaults) {
    if (!filter.faults.empty() && std::ranges::count(filter.faults, &fault, FindCommandFault) == 0)
      continue;
    for (const uint64_t number : chosen) {
      if (applies(fault.kind, number)) plan.points.push_back({number, &fault});
    }
  }
  return plan;
}

}  // namespace norn::scenarios::suite
