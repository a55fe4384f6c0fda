#pragma once
// What an endpoint and a primary tell each other about slots, as bytes: the first argument of SLOTS._READ and SLOTS._FLUSH, and the
// last element of their replies. A decoder ignores bytes after the fields that it knows, so a later release can add some.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/command/slot_gather.h"

namespace norn::whole {

std::string EncodeSlotRequest(const SlotRequest& request);
// Returns false for damaged bytes. Sets of slots are large for a fiber's stack, so the caller says where they go.
bool DecodeSlotRequest(std::string_view bytes, SlotRequest* request);

struct KeyCount {
  bool operator==(const KeyCount&) const = default;
  KeyCount& operator+=(const KeyCount& other) {
    keys += other.keys;
    deadlines += other.deadlines;
    return *this;
  }

  uint64_t keys = 0;
  uint64_t deadlines = 0;  // keys that have one
};
using KeyCounts = std::map<uint32_t, KeyCount>;  // by database

// The keys that one node has of a slot that moves key by key.
struct OpenSlotKeys {
  bool operator==(const OpenSlotKeys&) const = default;

  KeyCounts counts = {};
  // By database, ascending: a hash of each key, whose lowest bit tells whether it has a deadline. Empty if there are too many.
  std::map<uint32_t, std::vector<uint64_t>> marks = {};
};

struct PartReport {
  std::string Encode() const;
  // Returns false for damaged bytes. Requires a new report.
  bool Decode(std::string_view bytes);

  SlotCoverage coverage = {};
  // Of DBSIZE and INFO. `counts` leaves out the slots that are in `open`.
  KeyCounts counts = {};
  std::map<SlotId, OpenSlotKeys> open = {};
  // Of SCAN, whose finished slots are those with nothing left to scan.
  std::optional<uint64_t> cursor = {};  // where it stopped inside a slot, or at its target
  uint64_t visited = 0;
  // Of a flush: the search indexes in its databases, by database and name.
  std::set<std::pair<uint32_t, std::string>> indexes = {};
};

}  // namespace norn::whole
