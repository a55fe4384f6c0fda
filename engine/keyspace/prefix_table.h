#pragma once
// PrefixTable: sums keys by database and prefix, in bounded memory, for MEMORY PREFIXES.
//
// It is the algorithm of Misra and Gries, weighted by memory. When the table is full, each row pays
// the median weight, and those that have nothing left are dropped. So a row's sums are exact if
// there are fewer than kRowsMax prefixes, and otherwise too low by at most 2 / kRowsMax of the total.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "engine/base/ids.h"
#include "engine/keyspace/key_groups.h"

namespace norn {

struct PrefixRow {
  bool operator==(const PrefixRow&) const = default;

  DbIndex db;
  std::string prefix;
  KeySums sums;
};

// Orders rows by their memory, the largest first.
void SortByMemory(std::vector<PrefixRow>& rows);

class PrefixTable {
 public:
  static constexpr size_t kRowsMax = 1024;
  static constexpr size_t kLevelBytesMax = 64;

  // Only keys that begin with `under` count. A key's prefix ends with the first colon after that, or
  // with the key, within kLevelBytesMax.
  explicit PrefixTable(std::string under) : under_(std::move(under)) {}

  void Add(DbIndex db, std::string_view key, const KeySums& sums);

  const KeySums& total() const { return total_; }
  // Returns the rows, the largest first. Their prefixes lack `under`, which may be long.
  std::vector<PrefixRow> Rows() const;

 private:
  struct Counts {
    KeySums sums;
    uint64_t weight = 0;
  };

  void DropLightRows();

  const std::string under_;
  KeySums total_;
  // By the bytes of the database's index, followed by the prefix. Its order decides nothing.
  absl::flat_hash_map<std::string, Counts> rows_;
  std::string name_;  // keeps its capacity between calls
};

}  // namespace norn
