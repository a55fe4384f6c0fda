#pragma once
// SampleQueue: the samples of one history that are in no uploaded segment yet, after the last one that is.
//
// Of a run of equal states it keeps the first and the last. Pure.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "engine/base/time.h"
#include "net/backup/archive/records.h"

namespace norn::net::archive {

class SampleQueue {
 public:
  // While the store is down for so many samples, a new one replaces the last, unless the slots have changed.
  static constexpr size_t kSamplesMax = size_t{64} * 1024;

  // Requires that offsets do not fall. A time that falls is raised.
  void Add(StreamOffset offset, int64_t unix_ms, Instant now, const Ownership& ownership);

  struct Limits {
    StreamOffset wanted_end = 0;  // exceeded only where no sample before it has new bytes
    StreamOffset end_max = 0;
  };
  // Returns the ownerships and samples of the next segment, and keeps the last of them. Nullopt: no new sample is within the limits.
  std::optional<SegmentHeader> Take(Limits limits);

  // Tells whether the offset or the slots differ from those of the last sample taken, or none was taken.
  bool HasNews() const;
  // Returns for how long the samples have gone on since the last one taken.
  int64_t waiting_ms() const;
  // Returns when the first sample beyond `offset` was made; Never: there is none.
  Instant FirstBeyond(StreamOffset offset) const;

 private:
  struct Entry {
    bool HasStateOf(const Entry& other) const {
      return offset == other.offset && ownership == other.ownership;
    }

    StreamOffset offset;
    int64_t unix_ms;
    Instant made_at;
    std::shared_ptr<const Ownership> ownership;  // shared with its neighbours while it is equal
  };

  std::deque<Entry> entries_;
  size_t taken_ = 0;  // 1 once the first entry is in a segment
};

}  // namespace norn::net::archive
