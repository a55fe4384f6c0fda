#include "scenarios/tools/explore/coverage.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "engine/base/cover.h"
#include "scenarios/tools/explore/fault_groups.h"
#include "scenarios/tools/explore/features.h"

namespace norn::scenarios {
namespace {

constexpr size_t kShownPairsMax = 8;

std::vector<std::string> PairNames(std::string_view feature, FaultGroups groups) {
  std::vector<std::string> names;
  for (size_t bit = 0; bit < kFaultGroupNames.size(); ++bit) {
    if ((groups >> bit & 1U) != 0)
      names.push_back(fmt::format("{}+{}", feature, kFaultGroupNames[bit]));
  }
  return names;
}

}  // namespace

Coverage::Coverage() {
  for (const Feature& feature : Features()) {
    if (!feature.why_rare.empty()) continue;
    for (std::string& name : PairNames(feature.name, ~feature.never_with))
      pairs_.emplace(std::move(name), 0);
  }
  for (const CoverRow& row : kCovers) marks_.emplace(row.id, 0);
}

void Coverage::AddPairs(std::span<const std::string_view> features, const Scenario& scenario) {
  const FaultGroups groups = FaultGroupsOf(scenario);
  for (const std::string_view feature : features) {
    for (const std::string& name : PairNames(feature, groups)) {
      if (const auto pair = pairs_.find(name); pair != pairs_.end()) ++pair->second;
    }
  }
}

void Coverage::AddMarks(std::span<const std::string> marks) {
  for (const std::string& mark : marks) ++marks_.at(mark);
}

std::vector<std::string> Coverage::RarePairs() const {
  std::vector<std::string> rare;
  for (uint64_t count = 0; count < kOftenMin; ++count) {
    for (const auto& [name, scenarios] : pairs_) {
      if (scenarios == count) rare.push_back(fmt::format("{}={}", name, count));
    }
  }
  return rare;
}

std::string Coverage::Report() const {
  const std::vector<std::string> rare = RarePairs();
  const std::span shown(rare.data(), std::min(rare.size(), kShownPairsMax));
  std::string text = fmt::format("pairs: {} of {} had at least {} scenarios",
                                 pairs_.size() - rare.size(), pairs_.size(), kOftenMin);
  if (!rare.empty()) text += fmt::format("; the rarest: {}", fmt::join(shown, " "));
  text += "\nmarks:";
  for (const auto& [name, scenarios] : marks_) text += fmt::format(" {}={}", name, scenarios);
  return text + "\n";
}

}  // namespace norn::scenarios
