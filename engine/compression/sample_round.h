#pragma once
// Collects written values for one candidate dictionary: first its content, then as a test half as much again.

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/compression/dictionary_table.h"

namespace norn::compression {

size_t DictionaryContentBytes();

class SampleRound {
 public:
  // Takes values that resemble `first`: one kind of value.
  explicit SampleRound(std::string_view first) : like_(first) {}
  // Takes values that the active dictionaries match no better than this: many rare kinds.
  explicit SampleRound(int match_percent_max) : match_percent_max_(match_percent_max) {}

  // Returns true when the round is over: it is complete, or such values are too rare for a dictionary.
  bool Offer(std::string_view value, const SubstringProbes& probes, int match_percent);

  // Returns the candidate if it saves `gain_percent` more than `active` in the test, or else null. 0: no test.
  std::shared_ptr<const Dictionary> Train(const DictionarySet& active, size_t gain_percent,
                                          ValueEncoder& encoder) const;

 private:
  bool IsComplete() const { return tests_.size() >= DictionaryContentBytes() / 2; }
  std::vector<std::string_view> Tests() const;

  std::optional<SubstringFilter> like_;
  int match_percent_max_ = 100;
  size_t offered_bytes_ = 0;
  size_t taken_ = 0;
  std::string content_;
  std::string tests_;  // end to end
  std::vector<size_t> test_sizes_;
};

}  // namespace norn::compression
