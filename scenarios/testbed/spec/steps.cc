#include "scenarios/testbed/spec/steps.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>

#include "engine/base/number.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/spec/workload_row.h"

namespace norn::scenarios {
namespace {

constexpr Duration kStepAtMax = Duration::Seconds(600);
constexpr Duration kStepLastsMax = Duration::Seconds(60);
// By sim::Verdict.
constexpr auto kVerdictNames =
    std::to_array<std::string_view>({"drop", "reset", "reject", "unreachable", "close"});

bool ReadStepNumber(const std::string& word, size_t* number) {
  const std::optional<uint64_t> read = ParseUint64(word);
  *number = read.value_or(0);
  return read && *read <= kStepNumberMax;
}

bool ReadStepTime(const std::string& word, ScriptStep* step) {
  const size_t plus = word.find_first_of("+@#");
  if (plus != std::string::npos && !ReadStepNumber(word.substr(plus + 1), &step->moments)) {
    return false;
  }
  step->at_marks = step->moments > 0 && word[plus] == '@';
  step->at_protocol_step = step->moments > 0 && word[plus] == '#';
  return ParseDuration(word.substr(0, plus), &step->at.ns);
}

bool ReadStepLength(const std::string& word, ScriptStep* step) {
  if (word != "forever")
    return ParseDuration(word, &step->lasts.ns) && step->lasts <= kStepLastsMax;
  step->lasts = kForever;
  return MayLastForever(step->act);
}

// Removes the word after the verb.
bool TakeFaultKind(std::vector<std::string>* words, FaultKind* kind) {
  if (words->size() < 3) return false;
  const auto* const row = std::ranges::find(kFaultRows, (*words)[2], &FaultRow::name);
  if (row == kFaultRows.end()) return false;
  *kind = row->kind;
  words->erase(words->begin() + 2);
  return true;
}

std::string FaultKindNames() {
  std::string names;
  for (const FaultRow& row : kFaultRows)
    names += (names.empty() ? "" : ", ") + std::string(row.name);
  return names;
}

// Returns what a word after the step's length should be, or "". `index` counts these words.
std::string_view ExpectedWord(Act act, size_t index, const std::string& word) {
  // A node rightly waits for a load until it has seen that fail. The bounds of the checks have room for one load of this length.
  constexpr Duration kLoadMax = Duration::Seconds(3);
  constexpr uint64_t kFillBytesMax = uint64_t{4} << 30;
  constexpr uint64_t kWorkPercentMax = 100'000;
  const std::string_view form = kActRows[static_cast<size_t>(act)].form;
  switch (act) {
    case Act::kCrashLoop: {
      Duration length;
      const bool parses = ParseDuration(word, &length.ns);
      if (index > 0) return parses && length <= kStepLastsMax ? "" : "length of at most 60s";
      return parses && length >= Duration::Millis(10) && length <= kLoadMax
                 ? ""
                 : "length from 10ms to 3s";
    }
    case Act::kFirewall:
      if (index == 2) return word == "bus" ? "" : "port that can be named: only `bus` is";
      return word == "pass" || VerdictNamed(word)
                 ? ""
                 : "verdict: pass, drop, reset, reject, unreachable or close";
    case Act::kDecay:
      return ParseUint64(word).value_or(UINT64_MAX) <= 100 ? "" : "number up to 100";
    case Act::kFill:
      return ParseMemory(word).value_or(UINT64_MAX) <= kFillBytesMax ? "" : "size of up to 4gb";
    case Act::kWork:
    case Act::kHeat:
      return ParseUint64(word).value_or(UINT64_MAX) <= kWorkPercentMax ? "" : "number up to 100000";
    case Act::kProvider:
    case Act::kTopple: {
      const std::vector<std::string> choices =
          absl::StrSplit(std::string(form.substr(form.rfind(' ') + 1)), '|');
      return std::ranges::count(choices, word) > 0 ? "" : "word of these";
    }
    case Act::kAwait:
    case Act::kHold:
      return word.find_first_of("=:", 1) != std::string::npos
                 ? ""
                 : "condition such as state=steady, shards=2..4 or reason:TEXT";
    default:
      return "";
  }
}

}  // namespace

std::optional<sim::Verdict> VerdictNamed(std::string_view word) {
  const auto* const name = std::ranges::find(kVerdictNames, word);
  if (name == kVerdictNames.end()) return std::nullopt;
  return static_cast<sim::Verdict>(name - kVerdictNames.begin());
}

std::string StepForms() {
  std::string forms;
  for (const ActRow& row : kActRows) forms += (forms.empty() ? "" : ", ") + std::string(row.form);
  return forms;
}

absl::StatusOr<ScriptStep> ParseStep(std::string_view line) {
  std::vector<std::string> words = absl::StrSplit(std::string(line), ' ', absl::SkipEmpty());
  const auto wrong = [line](std::string_view expected) {
    return absl::InvalidArgumentError(fmt::format("\"{}\": expected TIME {}", line, expected));
  };
  const auto* const row =
      words.size() < 2 ? kActRows.end() : std::ranges::find(kActRows, words[1], &ActRow::name);
  if (row == kActRows.end()) return wrong("and one of " + StepForms());
  ScriptStep step{.act = static_cast<Act>(row - kActRows.begin())};
  if (step.act == Act::kFault && !TakeFaultKind(&words, &step.fault)) {
    return wrong(fmt::format("{}, where KIND is one of {}", row->form, FaultKindNames()));
  }
  const size_t numbers_end = 2U + (row->numbered ? 1U : 0U) + (row->other ? 1U : 0U);
  const size_t fixed = numbers_end + (row->lasts ? 1U : 0U);
  if (words.size() < fixed + row->words_min || words.size() > fixed + row->words_max) {
    return wrong(row->form);
  }
  const auto wrong_word = [&](size_t at, std::string_view what) {
    return wrong(fmt::format("{}, and {} is no {}", row->form, words[at], what));
  };
  if (IsOfFleet(step.act) && words[0].find_first_of("+@#") != std::string::npos) {
    return wrong_word(0, "plain time such as 1500ms");
  }
  if (!ReadStepTime(words[0], &step) || step.at > kStepAtMax) {
    return wrong_word(0, "time such as 1500ms, 2s+3, 2s@3 or 2s#3, up to 600s and 999 moments");
  }
  step.live = row->numbered && !IsOfFleet(step.act) && words[2].starts_with('?');
  if (step.live) words[2].erase(0, 1);
  for (size_t at = 2; at < numbers_end; ++at) {
    if (ReadStepNumber(words[at], at == 2 ? &step.node : &step.other)) continue;
    return wrong_word(at, "number from 0 to 999");
  }
  if (row->lasts && !ReadStepLength(words[fixed - 1], &step)) {
    return wrong_word(fixed - 1, "length such as 200ms, of at most 60s");
  }
  for (size_t at = fixed; at < words.size(); ++at) {
    const std::string_view expected = ExpectedWord(step.act, at - fixed, words[at]);
    if (!expected.empty()) return wrong_word(at, expected);
  }
  step.words.assign(words.begin() + static_cast<std::ptrdiff_t>(fixed), words.end());
  return step;
}

std::string StepText(const ScriptStep& step) {
  const ActRow& row = kActRows[static_cast<size_t>(step.act)];
  std::string text = FormatDuration(step.at.ns);
  const char sign = step.at_protocol_step ? '#' : step.at_marks ? '@' : '+';
  if (step.moments > 0) text += fmt::format("{}{}", sign, step.moments);
  text += fmt::format(" {}", row.name);
  if (step.act == Act::kFault) text += fmt::format(" {}", NameOf(step.fault));
  if (row.numbered) text += fmt::format(" {}{}", step.live ? "?" : "", step.node);
  if (row.other) text += fmt::format(" {}", step.other);
  if (row.lasts) text += step.lasts == kForever ? " forever" : " " + FormatDuration(step.lasts.ns);
  for (const std::string& word : step.words) text += " " + word;
  return text;
}

std::string KnobNames() {
  std::string names;
  for (const KnobRow& row : KnobTable()) names += (names.empty() ? "" : ", ") + std::string(row.id);
  return names;
}

absl::StatusOr<KnobSettings> ParseKnobs(std::span<const std::string> lines) {
  constexpr uint64_t kKnobValueMax = 1 << 20;
  KnobSettings settings;
  for (const std::string& line : lines) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ', absl::SkipEmpty());
    const KnobRow* const row = words.size() == 2 ? FindKnob(words[0]) : nullptr;
    if (row == nullptr) {
      return absl::InvalidArgumentError(
          fmt::format("\"{}\": expected one of {}, and a number", line, KnobNames()));
    }
    const uint64_t value = ParseUint64(words[1]).value_or(0);
    settings[row->id] = value;
    if (value >= row->least && value <= kKnobValueMax) continue;
    return absl::InvalidArgumentError(
        fmt::format("\"{}\": expected a number from {} to {}", line, row->least, kKnobValueMax));
  }
  return settings;
}

absl::Status CheckDrillLine(std::string_view key, const std::string& line) {
  if (key == "knobs") return ParseKnobs({&line, 1}).status();
  if (key != "watchers") return ParseStep(line).status();
  if (FindConcurrentWorkload(line) != nullptr) return absl::OkStatus();
  return absl::InvalidArgumentError(
      fmt::format("\"{}\": expected one of {}", line, ConcurrentWorkloadNames()));
}

}  // namespace norn::scenarios
