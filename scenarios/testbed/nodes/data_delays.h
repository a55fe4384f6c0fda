#pragma once
// DataDelays: makes the loads, saves and full syncs of one node take as long as those of a large dataset. The keys stay few, and only
// the time is spent, in the engine's own calls of its disk and network. So it works for the engines of earlier releases too.
//
//   load       the first read of a snapshot or an AOF, while the process starts
//   save       the first write of a new snapshot or AOF base
//   full sync  both phases of slow_full_sync.h, at the replica

#include <optional>
#include "engine/base/prng.h"
#include "faults/rules.h"
#include "scenarios/testbed/nodes/slow_full_sync.h"
#include "sim/world.h"

namespace norn::scenarios {

class DataDelays {
 public:
  struct Times {
    faults::Range load_ns;
    faults::Range save_ns;
    faults::Range full_sync_ns;
  };

  // Requires: the node uses its disk and its network only while this lives.
  DataDelays(sim::World& world, sim::Node& node);

  // Each operation draws its duration from its range, from Enable on. So a cluster can form quickly before.
  void SetTimes(const Times& times);
  void Enable() { enabled_ = true; }
  // Overrides the duration of the next load, also before Enable. Nullopt takes that back.
  void SetNextLoadTime(std::optional<Duration> time) { next_load_time_ = time; }

  void SetStarting(bool starting) { awaits_load_ = starting; }
  void OnProcessEnd();

  // These tell whether such an operation is being delayed now.
  bool loads() const { return world_.now() < load_until_; }
  bool saves() const { return world_.now() < save_until_; }
  bool syncs() const { return world_.now() < sync_until_; }

 private:
  Duration Draw(const faults::Range& range_ns);
  Duration DelayOf(const sim::SimDisk::Access& access);
  Duration SpanOf(SyncPhase phase);

  sim::World& world_;
  sim::Node& node_;
  Prng prng_;
  Times times_;
  bool enabled_ = false;
  bool awaits_load_ = false;
  std::optional<Duration> next_load_time_;
  Duration transfer_time_;  // of the full sync in progress
  Instant load_until_ = Instant::Past();
  Instant save_until_ = Instant::Past();
  Instant sync_until_ = Instant::Past();
};

}  // namespace norn::scenarios
