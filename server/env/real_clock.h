#pragma once
// RealClock: the kernel's clocks, read through the vDSO.
//
// Now() is CLOCK_BOOTTIME. Unlike CLOCK_MONOTONIC it counts the time for which the machine was
// suspended, so a lease that has ended meanwhile has ended here too (engine/cluster/vote/lease.h).

#include <time.h>  // NOLINT(modernize-deprecated-headers): POSIX declares clock_gettime here

#include <cstdint>

#include "engine/env/clock.h"

namespace norn::server {

class RealClock final : public env::Clock {
 public:
  Instant Now() override { return Instant{ReadNs(CLOCK_BOOTTIME)}; }
  WallTime Wall() override { return WallTime{ReadNs(CLOCK_REALTIME) / 1000}; }

 private:
  static int64_t ReadNs(clockid_t clock) {
    timespec time = {};
    clock_gettime(clock, &time);
    return int64_t{time.tv_sec} * 1'000'000'000 + time.tv_nsec;
  }
};

}  // namespace norn::server
