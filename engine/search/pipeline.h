#pragma once
// Pipeline: the stages of FT.AGGREGATE. Rows pass through one at a time; only GROUPBY and SORTBY keep any.
// The bytes of each row are taken from the pace while it passes or is kept, and those of the result stay taken.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/search/base/pace.h"
#include "engine/search/expression.h"
#include "engine/search/reducers.h"

namespace norn::search {

struct Row {
  std::vector<Value> values;  // by column
  NamedValues others = {};    // what LOAD * adds
};

size_t BytesOf(const NamedValues& values);
size_t BytesOf(const Row& row);

// Uses the members that its kind needs.
struct Stage {
  enum class Kind : uint8_t { kApply, kFilter, kLimit, kSort, kGroup };

  Kind kind = Kind::kLimit;
  std::optional<Expression> expression = {};
  size_t target = 0;  // the column of APPLY's result
  size_t offset = 0;
  size_t count = 0;     // rows that LIMIT and SORTBY pass on
  bool counts = false;  // the rows that reach this LIMIT or SORTBY are the total
  std::vector<SortKey> keys = {};
  // GROUPBY makes rows of `width` columns: its keys, its reducers, then those of later stages.
  std::vector<Reducer> reducers = {};
  size_t width = 0;
};

class Pipeline {
 public:
  // `stages` outlive it. No stage keeps more than `rows_max` rows, nor does the result.
  Pipeline(const std::vector<Stage>& stages, size_t rows_max, Pace& pace);

  // Returns false if further rows cannot change the result.
  bool Push(Row row) { return PushFrom(0, std::move(row)); }
  // The same for a row that has passed the stages before `first`.
  bool PushFrom(size_t first, Row row);
  // Returns the unfinished groups of a GROUPBY, and adds such groups of another pipeline. False: the bytes are damaged.
  std::string EncodeGroups(size_t at) const;
  bool MergeGroups(size_t at, std::string_view bytes);
  // Returns the result. It is incomplete if the pace stopped or there were too many rows.
  std::vector<Row> Finish();

  // A pipeline without SORTBY and GROUPBY can hand over its result in parts, and be continued by another with the same stages.
  size_t result_size() const { return result_.size(); }
  std::vector<size_t> Progress() const;
  void Resume(const std::vector<size_t>& progress);
  // Whether a LIMIT has passed its last row.
  bool IsExhausted() const;

  // Returns how many rows have reached the stage that counts; nullopt if none does.
  std::optional<size_t> Total() const;
  // Counts rows that the same stage of another pipeline has left out.
  void CountLeftOut(size_t at, size_t rows) { states_[at].seen += rows; }

  bool has_too_many_rows() const { return too_many_; }

 private:
  struct Arrived {
    Row row;
    size_t arrival;
  };
  struct State {
    size_t seen = 0;
    std::vector<Arrived> heap;  // the last in order at its front
    std::map<Value, std::vector<Reduction>, ValueLess> groups;
  };

  bool Fits(size_t rows);
  bool Sort(size_t at, Row row);
  bool Group(size_t at, const Row& row);
  // Calls change(reduction, reducer) for each reducer of the key's group, and takes the bytes by which that grows.
  template <typename Change>
  bool ChangeGroup(size_t at, Value key, Change change);
  void FinishSort(size_t at);
  void FinishGroup(size_t at);

  const std::vector<Stage>& stages_;
  const size_t rows_max_;
  Pace& pace_;
  std::vector<State> states_;
  std::vector<Row> result_;
  bool too_many_ = false;
};

// Returns whether a stage needs all rows before it passes one on.
bool KeepsRows(const std::vector<Stage>& stages);

}  // namespace norn::search
