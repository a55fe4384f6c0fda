#include "scenarios/tools/exhaustive/fault_sequence.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/base/words.h"

namespace norn::scenarios::exhaustive {
namespace {

std::optional<FaultStep> ParseFaultStep(std::string_view word) {
  constexpr int64_t kWaitMax = 600'000;
  const size_t digit = word.find_first_of("0123456789");
  if (digit == std::string_view::npos || word.find_first_of("+@") != digit + 1) return std::nullopt;
  const auto name = std::ranges::find(kFaultNames, word.substr(0, digit));
  const int64_t wait = ParseInt64(word.substr(digit + 2)).value_or(-1);
  if (name == kFaultNames.end() || wait < 0 || wait > kWaitMax) return std::nullopt;
  return FaultStep{.fault = static_cast<Fault>(name - kFaultNames.begin()),
                   .node = static_cast<size_t>(word[digit] - '0'),
                   .wait = wait,
                   .counts_steps = word[digit + 1] == '@'};
}

// Repairs are likelier than faults: a shard whose nodes are all down shows nothing.
size_t DrawWeight(const FaultStep& step) {
  if (step.fault == Fault::kStart || step.fault == Fault::kHeal) return 8;
  if (step.fault == Fault::kUnstall || step.fault == Fault::kFailover) return 4;
  return step.is_rare() ? 1 : 2;
}

}  // namespace

std::string ShardConfig::Text() const {
  return fmt::format("--layout {} --persistence {} --replication {}", layout,
                     kStorageNames.at(static_cast<size_t>(storage)), sync ? "sync" : "async");
}

std::string SequenceText(std::span<const FaultStep> steps) {
  std::string text;
  for (const FaultStep& step : steps) {
    text += fmt::format("{}{}{}{}{}", text.empty() ? "" : " ",
                        kFaultNames.at(static_cast<size_t>(step.fault)), step.node,
                        step.counts_steps ? '@' : '+', step.wait);
  }
  return text;
}

std::optional<std::vector<FaultStep>> ParseSequence(std::string_view text) {
  std::vector<std::string> words;
  if (!SplitWords(text, &words)) return std::nullopt;
  std::vector<FaultStep> steps;
  for (const std::string& word : words) {
    const std::optional<FaultStep> step = ParseFaultStep(word);
    if (!step) return std::nullopt;
    steps.push_back(*step);
  }
  return steps;
}

FaultStep DrawFaultStep(std::span<const FaultStep> possible, Prng& random) {
  constexpr auto kWaitsMs = std::to_array<int64_t>({0, 100, 300, 700, 1500, 3000, 7000, 12000});
  constexpr int64_t kProtocolStepsMax = 12;
  CHECK(!possible.empty());
  std::vector<FaultStep> weighted;
  for (const FaultStep& step : possible) weighted.insert(weighted.end(), DrawWeight(step), step);
  FaultStep step = weighted[random.Below(weighted.size())];
  step.counts_steps = random.OneIn(2);
  step.wait = step.counts_steps ? random.Between(1, kProtocolStepsMax)
                                : kWaitsMs[random.Below(kWaitsMs.size())];
  return step;
}

}  // namespace norn::scenarios::exhaustive
