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
constexpr Duration kStepLastsMax = Duration::Seconds(60);

bool ReadStepNumber(const std::string& word, size_t* number) {
  const std::optional<uint64_t> read = ParseUint64(word);
  *number = read.value_or(0);
  return read && *read <= kStepNumberMax;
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
  if (words.size() < fixed + row->words_min || words.size() > fixed + row->words_max ||
      !ParseDuration(words[0], &step.at.ns) || !ReadStepNumber(words[2], &step.node) ||
      (row->other && !ReadStepNumber(words[3], &step.other)) ||
      (row->lasts && !ParseDuration(words[fixed - 1], &step.lasts.ns))) {
    return wrong(row->form);
  }
  if (step.lasts > kStepLastsMax) return wrong(fmt::format("{}, for at most 60s", row->form));
  step.words.assign(words.begin() + static_cast<std::ptrdiff_t>(fixed), words.end());
  return step;
}

std::string StepText(const ScriptStep& step) {
  const ActRow& row = kActRows[static_cast<size_t>(step.act)];
  std::string text = fmt::format("{} {} {}", FormatDuration(step.at.ns), row.name, step.node);
  if (row.other) text += fmt::format(" {}", step.other);
  if (row.lasts) text += " " + FormatDuration(step.lasts.ns);
  for (const std::string& word : step.words) text += " " + word;
  return text;
}

}  // namespace norn::scenarios
