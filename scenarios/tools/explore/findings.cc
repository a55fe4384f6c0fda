#include "scenarios/tools/explore/findings.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "engine/base/number.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios {
namespace {

constexpr std::array kCountLines = {&ScriptCounts::excuses, &ScriptCounts::steps,
                                    &ScriptCounts::idle_steps};

std::vector<std::string> ShapesOf(const Scenario& scenario) {
  std::vector<std::string> shapes;
  shapes.reserve(scenario.drill.steps.size());
  for (const std::string& line : scenario.drill.steps) shapes.push_back(StepShape(line));
  std::ranges::sort(shapes);
  return shapes;
}

}  // namespace

StoryOutcome StoryOutcome::Of(const RunResult& result) {
  StoryOutcome outcome{
      .check = result.failed_check, .message = result.message, .counts = result.script};
  for (size_t row = 0; row < kCovers.size(); ++row) {
    if (result.covers[row] > 0) outcome.marks.emplace_back(kCovers[row].id);
  }
  return outcome;
}

std::string StoryOutcome::Encode() const {
  std::string text = check + "\n";
  for (const auto line : kCountLines) {
    for (const auto& [name, count] : counts.*line) text += fmt::format("{} {} ", name, count);
    text += "\n";
  }
  return fmt::format("{}{}\n{}\n{}\f{}", text, fmt::join(counts.protocol_steps, "\t"),
                     fmt::join(marks, " "), message, diagnosis);
}

StoryOutcome StoryOutcome::Decode(std::string_view text) {
  std::vector<std::string> parts =
      absl::StrSplit(std::string(text), absl::MaxSplits('\n', kCountLines.size() + 3));
  parts.resize(kCountLines.size() + 4);
  const size_t message_end = parts.back().rfind('\f');
  StoryOutcome outcome{.check = parts.front(),
                       .message = parts.back().substr(0, message_end),
                       .diagnosis = parts.back().substr(message_end + 1)};
  for (size_t line = 0; line < kCountLines.size(); ++line) {
    const std::vector<std::string> words = absl::StrSplit(parts[line + 1], ' ', absl::SkipEmpty());
    for (size_t i = 0; i + 1 < words.size(); i += 2) {
      (outcome.counts.*kCountLines[line])[words[i]] = ParseUint64(words[i + 1]).value_or(0);
    }
  }
  outcome.counts.protocol_steps =
      absl::StrSplit(parts[kCountLines.size() + 1], '\t', absl::SkipEmpty());
  outcome.marks = absl::StrSplit(parts[kCountLines.size() + 2], ' ', absl::SkipEmpty());
  return outcome;
}

std::string StoryOutcome::Kind() const {
  const std::vector<std::string> words = absl::StrSplit(message, ' ');
  for (const std::string& word : words) {
    const bool labels = word.size() > 2 && word.ends_with(':') &&
                        std::all_of(word.begin(), word.end() - 1,
                                    [](unsigned char c) { return std::islower(c) != 0; });
    if (labels) return check + "/" + word.substr(0, word.size() - 1);
  }
  return check;
}

std::string StepShape(std::string_view line) {
  const absl::StatusOr<ScriptStep> step = ParseStep(line);
  if (!step.ok()) return "";
  std::string shape(kActRows[static_cast<size_t>(step->act)].name);
  if (step->act == Act::kFault) shape += fmt::format(" {}", NameOf(step->fault));
  for (const std::string& word : step->words) {
    if (std::isalpha(static_cast<unsigned char>(word[0])) != 0) shape += " " + word;
  }
  return shape;
}

KnownFinding KnownFinding::Of(const Scenario& scenario) {
  return {.name = scenario.name, .kind = scenario.description, .steps = ShapesOf(scenario)};
}

bool KnownFinding::Explains(const Scenario& story, const StoryOutcome& outcome) const {
  return outcome.Kind() == kind && std::ranges::includes(ShapesOf(story), steps);
}

}  // namespace norn::scenarios
