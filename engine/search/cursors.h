#pragma once
// Cursors: the rows of FT.AGGREGATE ... WITHCURSOR that were not read yet. They are computed at once, so later writes do not show.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/time.h"
#include "engine/search/pipeline.h"

namespace norn::search {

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
  struct Cursor {
    Owner owner;
    std::deque<NamedValues> rows;
    size_t count = 0;  // of a read that names none
    Duration idle_max;
    Instant used;
  };
  struct Batch {
    std::vector<NamedValues> rows;
    bool more = false;
  };

  // Returns the id, made from `random`; nullopt if there are too many cursors.
  std::optional<uint64_t> Open(Cursor cursor, uint64_t random);
  // Takes `count` rows (0: as many as the last time), and closes the cursor after the last. Returns nullopt if there is no such cursor.
  std::optional<Batch> Read(uint64_t id, const Owner& owner, size_t count, Instant now);
  bool Close(uint64_t id, const Owner& owner);
  // Closes those that were idle for too long.
  void Expire(Instant now);

  bool empty() const { return open_.empty(); }
  size_t UsedBytes() const { return used_bytes_; }

 private:
  using ById = std::map<uint64_t, Cursor>;

  ById::iterator Erase(ById::iterator cursor);

  ById open_;
  size_t used_bytes_ = 0;
};

}  // namespace norn::search
