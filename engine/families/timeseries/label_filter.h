#pragma once
// LabelFilter: the matchers behind FILTER, all of which must hold. A label that a series lacks has the value "".
//
//   matcher = name ( "=" | "!=" ) ( value | "(" [ value *( "," value ) ] ")" )
//           | name ( "=~" | "!~" ) quoted          an RE2 pattern for the whole value, as in Prometheus
//
// A name or value may be in double or single quotes, where a backslash protects a quote or a backslash.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keyspace/label_index.h"

namespace re2 {
class RE2;
}

namespace norn::timeseries {

// A pattern that only lists values, "a|b|c", needs no RE2 and may be longer.
inline constexpr size_t kPatternBytesMax = 256 * 1024;

class LabelFilter {
 public:
  // Returns false if the matcher is malformed.
  bool Add(std::string_view text);

  bool empty() const { return matchers_.empty(); }
  // Returns whether a matcher asks for certain values, which commands require.
  bool IsBounded() const;
  bool Matches(const LabelSet& labels) const;
  // Visits the values that match, some perhaps twice. It reads the shortest posting lists, or without a list of values the whole index.
  void Search(const LabelIndex& index, LabelIndex::Visit visit) const;

 private:
  struct LabelMatcher {
    bool Accepts(std::string_view value) const;

    std::string name;
    bool negated = false;
    std::vector<std::string> values;  // sorted
    std::shared_ptr<const re2::RE2> pattern;
  };

  std::vector<LabelMatcher> matchers_;
};

}  // namespace norn::timeseries
