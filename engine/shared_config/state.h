#pragma once
// State: what was changed through the endpoints of a cluster, in a form that nodes can merge in any order.
//
// Each name has one record, and the highest version wins. A deleted name keeps a tombstone. Old tombstones give way to a floor: a table
// is complete up to its floor, so it ignores older records of a table with a lower one. SCRIPT FLUSH is a floor with no records.
//
//   I1  Merging is commutative, associative and idempotent.
//   I2  A table with a floor travels whole. A part of one, such as a single change, has floor 0.
//   I3  Only a node that has every acknowledged change raises a floor (turn.h).

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace norn::shared_config {

// The order is stored and sent.
enum class Kind : uint8_t { kUser, kOption, kLibrary, kScript };
inline constexpr std::array kKinds = {Kind::kUser, Kind::kOption, Kind::kLibrary, Kind::kScript};
std::string_view NameOf(Kind kind);

// For each kind.
inline constexpr size_t kLiveRecordsMax = 8192;
inline constexpr size_t kLiveBytesMax = size_t{8} << 20;  // of names and values
inline constexpr size_t kTombstonesMax = 8192;
inline constexpr size_t kNameBytesMax = 512;
inline constexpr uint64_t kVersionMax = uint64_t{1} << 62;

struct Record {
  bool operator==(const Record&) const = default;
  bool WinsOver(const Record& other) const;

  uint64_t version = 0;
  std::string origin = {};                // the node that made it; decides between equal versions
  std::optional<std::string> value = {};  // nullopt: a tombstone
};

struct Table {
  bool operator==(const Table&) const = default;

  uint64_t floor = 0;
  std::map<std::string, Record, std::less<>> records = {};
};

// What one command changes.
struct Change {
  bool empty() const { return values.empty() && !clears; }

  Kind kind = Kind::kUser;
  std::map<std::string, std::optional<std::string>> values = {};  // nullopt: delete the name
  bool clears = false;                                            // all records of the kind go
};

class State {
 public:
  bool operator==(const State&) const = default;

  Table& table(Kind kind) { return tables_.at(static_cast<size_t>(kind)); }
  const Table& table(Kind kind) const { return tables_.at(static_cast<size_t>(kind)); }
  // Returns null if the name has no record.
  const Record* Find(Kind kind, std::string_view name) const;

  // The highest version of any record or floor; 0: nothing was ever changed.
  uint64_t LastVersion() const;
  size_t LiveCount(Kind kind) const;
  size_t LiveBytes(Kind kind) const;

  // Returns whether anything changed.
  bool Merge(const State& other);

  // InvalidArgument: the change would exceed a limit. A change that adds nothing fits even if merges have exceeded one.
  absl::Status CheckLimits(const Change& change) const;
  // Returns what must be merged to make the change. If there are more than `tombstones_max`, that also forgets the older half.
  // Requires: version > LastVersion().
  State Delta(const Change& change, uint64_t version, std::string_view origin,
              size_t tombstones_max = kTombstonesMax) const;

 private:
  std::array<Table, kKinds.size()> tables_;
};

}  // namespace norn::shared_config
