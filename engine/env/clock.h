#pragma once
// A node's clocks. In the simulator each node has its own, with offset, drift, steps and freezes.

#include "engine/base/time.h"

namespace norn::env {

class Clock {
 public:
  virtual ~Clock() = default;

  // Never goes back, and goes on while the process is stopped or the machine is suspended. Costs
  // some tens of nanoseconds, so a command reads it once and passes the value down.
  virtual Instant Now() = 0;

  // Unix time; may step either way.
  virtual WallTime Wall() = 0;
};

}  // namespace norn::env
