#pragma once
// Gauge: how much memory and executor time this node uses, as far as that is due to its slots.
//
// Copying slots or a snapshot takes time and moves bytes too, and growing for that would cause more of it. So a second counts only if
// nothing was copied in it, and load is the least of the last three that count.
//
// Executor 0.

#include <deque>
#include <optional>
#include <vector>

#include "net/elastic/ground.h"

namespace norn::net::elastic {

class Gauge {
 public:
  explicit Gauge(Ground& ground) : ground_(ground) {}

  // Once a second. `moving`: slots are on their way from or to this node. Parks.
  void Tick(bool moving);
  // Fills in what the node uses, its limits and `has_keys`; sets `moving` while it frees the keys of slots that have left. Parks.
  void Fill(planning::Report& report);
  // Tells whether a command got -OOM in the last few seconds.
  bool RefusesForMemory() const { return ground_.Now() < out_of_memory_until_; }

 private:
  struct Holdings {
    uint64_t bytes = 0;
    uint64_t keys = 0;
    bool has_garbage = false;
    bool snapshots = false;
  };
  struct Sample {
    Instant at;
    Duration busy;
    uint64_t bytes = 0;
    bool moving = false;
    bool snapshots = false;
  };

  // All three park.
  void CountMemoryRefusals();
  Holdings Look();
  Duration BusyTime();
  // Forgets what was measured with other slots.
  void NoteSlots(const Holdings& holdings);

  Ground& ground_;
  std::optional<uint64_t> startup_bytes_;
  std::vector<SlotRange> slots_;
  std::optional<Instant> freeing_since_;
  std::optional<Sample> last_;
  std::deque<double> loads_;
  std::deque<double> rises_;  // bytes a second
  uint64_t memory_refusals_ = 0;
  Instant out_of_memory_until_ = Instant::Past();
  double load_ = 0;
  int snapshot_seconds_ = 0;  // in a row
};

}  // namespace norn::net::elastic
