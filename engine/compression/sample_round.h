#pragma once
// Collects written values for one candidate dictionary: first its content, then whole values to test it.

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
  // Which values it takes, compared with the first. It never takes much shorter ones, which could outnumber them.
  enum class Scope {
    kPoorlyMatched,  // the active dictionaries match them little better: many rare kinds
    kRelated,        // they share some text: one kind
    kSameTemplate,   // they share most of it, and the dictionary gets the whole first value
  };

  SampleRound(Scope scope, std::string_view first, int match_percent);

  // Returns true when the round is over: it is complete, or such values are too rare for a dictionary.
  bool Offer(std::string_view value, const SubstringProbes& probes, int match_percent);

  // Returns the candidate if it saves `gain_percent` more than `active` in the test, or else null. 0: no test.
  std::shared_ptr<const Dictionary> Train(const DictionarySet& active, size_t gain_percent,
                                          ValueEncoder& encoder) const;

 private:
  static constexpr size_t kTestsMin = 6;

  bool IsComplete() const {
    return tests_.size() >= DictionaryContentBytes() / 2 && test_sizes_.size() >= kTestsMin;
  }

  std::optional<SubstringFilter> like_;
  int like_percent_min_ = kRelatedPercentMin;
  int match_percent_max_ = 100;
  size_t length_min_ = 0;
  size_t gap_bytes_ = 0;       // still to pass between the content and the test
  size_t patience_bytes_ = 0;  // of other values, until it gives up
  size_t taken_ = 0;
  std::string content_;
  std::string tests_;  // end to end
  std::vector<size_t> test_sizes_;
};

}  // namespace norn::compression
