#pragma once
// The reducers of GROUPBY. All skip nil, except COUNT, FIRST_VALUE and COLLECT.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/search/value.h"

namespace norn::search {

class Decoder;
class Encoder;

struct SortKey {
  size_t column = 0;
  bool descending = false;
  bool folds = false;  // of GROUPBY: texts lose their letter case
};

// Which rows of a group COLLECT lists, and what of them.
struct Collection {
  std::vector<std::pair<std::string, size_t>> fields = {};  // names and columns
  bool takes_others = false;                                // also what LOAD * adds
  bool distinct = false;
  std::vector<SortKey> order = {};
  size_t offset = 0;
  size_t count = INT32_MAX;
};

struct Reducer {
  enum class Kind : uint8_t {
    kCount,
    kCountDistinct,
    kSum,
    kMin,
    kMax,
    kAverage,
    kDeviation,
    kQuantile,
    kToList,
    kFirstValue,
    kSample,
    kCollect,
  };
  static std::optional<Kind> KindOf(std::string_view name);

  Kind kind = Kind::kCount;
  size_t source = 0;              // a place in the row
  double parameter = 0;           // QUANTILE's share, RANDOM_SAMPLE's size
  std::optional<size_t> by = {};  // FIRST_VALUE's order
  bool descending = false;
  Collection collection = {};
};

// The state of one reducer in one group.
class Reduction {
 public:
  void Add(const Reducer& reducer, std::span<const Value> row, const NamedValues& others);
  void Encode(Encoder& out) const;
  // Adds the rows of another reduction, which Encode wrote. Finish requires that the decoder has not failed.
  void Merge(const Reducer& reducer, Decoder& in);
  Value Finish(const Reducer& reducer);
  // What it has outside of itself, before Finish.
  size_t HeldBytes() const { return numbers_.capacity() * sizeof(double) + value_bytes_; }

 private:
  void AddNumber(Reducer::Kind kind, double number);
  void AddDistinct(const Value& value);
  void CountValues();
  void AddSample(const Value& value, size_t size);
  void AddFirst(const Reducer& reducer, const Value& value, const Value& by);
  // An entry is a list: the values that it sorts by, then the list of its names and values.
  void AddEntry(const Collection& collection, Value entry);
  void KeepFirstEntries(const Collection& collection);
  Value FinishEntries(const Collection& collection);
  void MergeNumber(Reducer::Kind kind, const Reduction& other);
  void MergeSample(Reduction other, size_t size);

  uint64_t count_ = 0;
  double number_ = 0;   // the sum, the extreme or the mean
  double squares_ = 0;  // of the differences from the mean
  std::vector<double> numbers_;
  std::vector<Value>
      values_;  // the sample; the entries; or the first value and what it is ordered by
  std::set<Value, ValueLess> distinct_;
  size_t value_bytes_ = 0;  // of those two, of which a reducer uses one
};

}  // namespace norn::search
