#pragma once
// Work that keeps an executor from its clients. Simulated time stands still while a fiber runs, so a loop that would hold clients
// for a second looks like any other step. Housekeeping therefore reports what it does:
//
//   for (const Member& member : some) Save(member);
//   NoteWork(some.size());
//
// A unit is about one key or member handled, or 100 bytes copied: roughly 100 ns. The simulator sums the units between two yields,
// and the check `short_turns` fails above kWorkPerTurnMax. Nothing may depend on the sum: norn-server does not count, and there a
// note costs one look at a flag that never changes.

#include <cstddef>
#include <cstdint>

#include "engine/base/time.h"

namespace norn {

// Half of the 10 ms that a client may wait, because a unit is only an estimate.
inline constexpr uint64_t kWorkPerTurnMax = 50'000;

// For code that paces itself by units where the clock stands still.
constexpr Duration TimeOfWork(uint64_t units) {
  return Duration::Nanos(static_cast<int64_t>(units) * 100);
}

namespace work_internal {
inline constinit bool counts = false;
inline constinit uint64_t units = 0;
}  // namespace work_internal

inline void NoteWork(size_t units) {
  if (__builtin_expect(work_internal::counts, 0)) work_internal::units += units;
}

// Work that is noted while it lives does not count, because a client or an operator asked for it in one piece. Requires: the fiber
// does not park meanwhile.
class ExcusedWork {
 public:
  ExcusedWork() = default;
  ~ExcusedWork() {
    if (work_internal::counts) work_internal::units = before_;
  }
  ExcusedWork(const ExcusedWork&) = delete;
  ExcusedWork& operator=(const ExcusedWork&) = delete;

 private:
  const uint64_t before_ = work_internal::units;
};

// Counts the work that is noted while it lives, from `units` on. An inner meter hides its work from an outer one. Requires: the
// engine runs in this thread only, in this process.
class WorkMeter {
 public:
  explicit WorkMeter(uint64_t units = 0) {
    work_internal::counts = true;
    work_internal::units = units;
  }
  ~WorkMeter() {
    work_internal::counts = outer_counts_;
    work_internal::units = outer_units_;
  }
  WorkMeter(const WorkMeter&) = delete;
  WorkMeter& operator=(const WorkMeter&) = delete;

  uint64_t units() const { return work_internal::units; }

 private:
  const bool outer_counts_ = work_internal::counts;
  const uint64_t outer_units_ = work_internal::units;
};

}  // namespace norn
