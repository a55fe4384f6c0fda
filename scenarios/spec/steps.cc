#include "scenarios/spec/steps.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "engine/base/number.h"
#include "scenarios/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

constexpr uint64_t kStepNumberMax = 999;
constexpr Duration kStepAtMax = Duration::Seconds(600);
constexpr Duration kStepLastsMax = Duration::Seconds(60);

bool ReadStepNumber(const std::string& word, size_t* number) {
  const std::optional<uint64_t> read = ParseUint64(word);
  *number = read.value_or(0);
  return read && *read <= kStepNumberMax;
}

bool ReadStepTime(const std::string& word, ScriptStep* step) {
  const size_t plus = word.find_first_of("+@");
  if (plus != std::string::npos && !ReadStepNumber(word.substr(plus + 1), &step->moments)) {
    return false;
  }
  step->at_marks = step->moments > 0 && word[plus] == '@';
  return ParseDuration(word.substr(0, plus), &step->at.ns);
}

}  // namespace

std::string StepForms() {
  std::string forms;
  for (const ActRow& row : kActRows) forms += (forms.empty() ? "" : ", ") + std::string(row.form);
  return forms;
}

absl::StatusOr<ScriptStep> ParseStep(std::string_view line) {
  const std::vector<std::string> words = absl::StrSplit(std::string(line), ' ', absl::SkipEmpty());
  const auto wrong = [line](std::string_view expected) {
    return absl::InvalidArgumentError(fmt::format("\"{}\": expected TIME {}", line, expected));
  };
  const auto* const row =
      words.size() < 2 ? kActRows.end() : std::ranges::find(kActRows, words[1], &ActRow::name);
  if (row == kActRows.end()) return wrong("and one of " + StepForms());
  ScriptStep step{.act = static_cast<Act>(row - kActRows.begin())};
  const size_t fixed = 3U + (row->other ? 1U : 0U) + (row->lasts ? 1U : 0U);
  if (words.size() < fixed + row->words_min || words.size() > fixed + row->words_max) {
    return wrong(row->form);
  }
  const auto wrong_word = [&](size_t at, std::string_view what) {
    return wrong(fmt::format("{}, and {} is no {}", row->form, words[at], what));
  };
  if (!ReadStepTime(words[0], &step) || step.at > kStepAtMax) {
    return wrong_word(0, "time such as 1500ms, 2s+3 or 2s@3, up to 600s and 999 moments");
  }
  for (size_t at = 2; at < (row->other ? 4U : 3U); ++at) {
    if (ReadStepNumber(words[at], at == 2 ? &step.node : &step.other)) continue;
    return wrong_word(at, "number from 0 to 999");
  }
  if (row->lasts &&
      (!ParseDuration(words[fixed - 1], &step.lasts.ns) || step.lasts > kStepLastsMax)) {
    return wrong_word(fixed - 1, "length such as 200ms, of at most 60s");
  }
  step.words.assign(words.begin() + static_cast<std::ptrdiff_t>(fixed), words.end());
  return step;
}

std::string StepText(const ScriptStep& step) {
  const ActRow& row = kActRows[static_cast<size_t>(step.act)];
  std::string text = FormatDuration(step.at.ns);
  if (step.moments > 0) text += fmt::format("{}{}", step.at_marks ? '@' : '+', step.moments);
  text += fmt::format(" {} {}", row.name, step.node);
  if (row.other) text += fmt::format(" {}", step.other);
  if (row.lasts) text += " " + FormatDuration(step.lasts.ns);
  for (const std::string& word : step.words) text += " " + word;
  return text;
}

std::string WatcherNames() { return fmt::format("{}", fmt::join(kWatcherNames, ", ")); }

absl::StatusOr<Watcher> ParseWatcher(std::string_view line) {
  const auto* const name = std::ranges::find(kWatcherNames, line);
  if (name != kWatcherNames.end()) return static_cast<Watcher>(name - kWatcherNames.begin());
  return absl::InvalidArgumentError(
      fmt::format("\"{}\": expected one of {}", line, WatcherNames()));
}

std::string KnobNames() {
  std::string names;
  for (const KnobRow& row : kKnobs) names += (names.empty() ? "" : ", ") + std::string(row.id);
  return names;
}

absl::StatusOr<KnobSettings> ParseKnobs(std::span<const std::string> lines) {
  constexpr uint64_t kKnobValueMax = 1 << 20;
  KnobSettings settings = {};
  for (const std::string& line : lines) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ', absl::SkipEmpty());
    const size_t row = words.size() == 2 ? FindKnob(words[0]) : kKnobs.size();
    if (row == kKnobs.size()) {
      return absl::InvalidArgumentError(
          fmt::format("\"{}\": expected one of {}, and a number", line, KnobNames()));
    }
    settings[row] = ParseUint64(words[1]).value_or(0);
    if (settings[row] >= kKnobs[row].least && settings[row] <= kKnobValueMax) continue;
    return absl::InvalidArgumentError(fmt::format("\"{}\": expected a number from {} to {}", line,
                                                  kKnobs[row].least, kKnobValueMax));
  }
  return settings;
}

absl::Status CheckDrillLine(std::string_view key, const std::string& line) {
  if (key == "knobs") return ParseKnobs({&line, 1}).status();
  return key == "watchers" ? ParseWatcher(line).status() : ParseStep(line).status();
}

}  // namespace norn::scenarios
