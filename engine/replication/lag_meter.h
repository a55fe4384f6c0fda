#pragma once
// LagMeter: how far a standby is behind its source, in time. Its owner samples the source's offset, and the lag is the age of the newest
// sample that the standby has reached. Only the owner's clock is read, so the clocks of two regions need not agree.
//
//   L1  The standby has every write that the source had at reached_at().
//
// Pure.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "engine/base/time.h"
#include "engine/replication/offset.h"

namespace norn {

class LagMeter {
 public:
  static constexpr size_t kSamplesMax = 1024;

  // Records that the source's stream ended no later than `end` at the time `at`. Beyond kSamplesMax every second sample is dropped,
  // which can only overstate the lag.
  void Sample(Instant at, StreamOffset end);
  // Records that the standby has the stream up to `offset`.
  void Reach(StreamOffset offset);
  // Forgets the samples that were not reached, because later offsets belong to another history.
  void DropSamples() { samples_.clear(); }

  // nullopt: no sample was reached.
  std::optional<Instant> reached_at() const { return reached_at_; }
  // Returns the lag in whole seconds, or -1 if it is unknown.
  int64_t LagSeconds(Instant now) const;

 private:
  struct Point {
    Instant at;
    StreamOffset end = 0;
  };

  std::deque<Point> samples_;  // not reached yet; their offsets ascend
  std::optional<Instant> reached_at_;
};

}  // namespace norn
