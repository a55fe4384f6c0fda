#pragma once
// Cursors: what FT.AGGREGATE ... WITHCURSOR has not replied yet.
//
// A cursor has rows that are ready, and may have a Rest from which further rows are computed as they are read. Only a query that sorts
// or groups computes all its rows at once.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/slot_set.h"
#include "engine/base/time.h"
#include "engine/search/finder.h"
#include "engine/search/pipeline.h"

namespace norn::search {

// Hits in their order, in a dozen bytes each beside the part of a key that differs from the key before. Keeps no sort values or reasons.
class HitQueue {
 public:
  void PushBack(std::span<const Hit> hits);
  // Puts back what is left of PopFront's hits.
  void PushFront(std::span<const Hit> hits);
  // Removes a few hits, and at least one. Requires !empty().
  std::vector<Hit> PopFront();

  bool empty() const { return chunks_.empty(); }
  size_t UsedBytes() const { return used_bytes_; }

 private:
  std::string Pack(std::span<const Hit> hits);

  std::deque<std::string> chunks_;
  size_t used_bytes_ = 0;
};

class Cursors {
 public:
  static constexpr size_t kCountMax = 1024;

  // A cursor is found only by the user who opened it, on the same index.
  struct Owner {
    DbIndex db;
    std::string index;
    std::string user;

    friend bool operator==(const Owner&, const Owner&) = default;
  };
  struct Rest {
    size_t UsedBytes() const;

    std::vector<std::string> args;  // of FT.AGGREGATE, from the query on
    std::vector<size_t> progress;   // of its pipeline
    // Of this node's index: hits that wait, as of which state, and where the scan for more resumes.
    HitQueue hits;
    uint64_t mark = 0;
    std::string statistics;
    std::optional<Stretch::Start> scan;
    std::weak_ptr<const void> scanned_index;
    // Of a cluster: the slots that were not gathered yet, and how many of them to gather next.
    SlotSet slots;
    size_t window_slots = 0;
  };
  struct Cursor {
    void Add(NamedValues row);
    // Removes `count` rows, or all if there are fewer.
    std::vector<NamedValues> TakeBatch();
    bool is_over() const { return rows.empty() && rest == nullptr; }
    size_t UsedBytes() const { return row_bytes + (rest == nullptr ? 0 : rest->UsedBytes()); }

    Owner owner;
    size_t count = 0;  // of a read that names none
    Duration idle_max;
    std::deque<NamedValues> rows = {};
    size_t row_bytes = 0;
    std::unique_ptr<Rest> rest = {};
    std::optional<size_t> total = {};  // of all rows, if they were computed at once
  };

  // Returns `id`, or the next free one; nullopt if there are too many cursors. Leaves `cursor` as it was in that case.
  std::optional<uint64_t> Open(std::unique_ptr<Cursor>& cursor, uint64_t id, Instant now);
  bool Has(uint64_t id, const Owner& owner) const;
  // Hands the cursor to one reader. Returns null if another has it. It stays open, and its bytes count. Requires Has.
  std::unique_ptr<Cursor> Borrow(uint64_t id);
  // Takes it back, unless it was closed meanwhile: then returns false and leaves `cursor` as it was.
  bool Return(uint64_t id, std::unique_ptr<Cursor>& cursor, Instant now);
  // Returns the cursor, so that the caller can free it at leisure; null if a reader has it. Requires Has.
  std::unique_ptr<Cursor> Close(uint64_t id);
  // Closes those that were idle for too long.
  void Expire(Instant now);

  bool empty() const { return open_.empty(); }
  size_t UsedBytes() const { return used_bytes_; }

 private:
  struct Entry {
    Owner owner;
    std::unique_ptr<Cursor> cursor = {};  // null: a reader has it
    size_t bytes = 0;
    Instant expires_at = Instant::Never();
  };

  std::map<uint64_t, Entry> open_;
  size_t used_bytes_ = 0;
};

}  // namespace norn::search
