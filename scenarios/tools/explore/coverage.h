#pragma once
// What an exploration has played: the pairs of a feature and a group of faults, and the marks of engine/base/cover.h.

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

class Coverage {
 public:
  // A pair that fewer scenarios have had is reported.
  static constexpr uint64_t kOftenMin = 5;

  Coverage();

  // Requires: `features` are names of Features().
  void AddPairs(std::span<const std::string_view> features, const Scenario& scenario);
  void AddMarks(std::span<const std::string> marks);

  // Returns "FEATURE+FAULT=COUNT" for each pair that can be drawn and has fewer than kOftenMin scenarios, the rarest first.
  std::vector<std::string> RarePairs() const;
  // Returns a line that begins with "pairs:", and one that begins with "marks:" and counts the scenarios of each mark.
  std::string Report() const;

 private:
  std::map<std::string, uint64_t> pairs_;  // those that can be drawn
  std::map<std::string, uint64_t, std::less<>> marks_;
};

}  // namespace norn::scenarios
