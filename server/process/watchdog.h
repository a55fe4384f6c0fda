#pragma once
// Finds an executor whose loop hangs (`watchdog-period`), and has its thread write its stack to the log. A loop is alive if it runs a task
// that was posted to it; that costs nothing while the watchdog is off.

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "server/env/real_env.h"

namespace norn::server {

class Watchdog {
 public:
  // It ends before `env` does.
  Watchdog(RealEnv& env, size_t executors);
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;
  ~Watchdog();

  // Zero: off. A shorter period than 200 ms counts as that: commands may take some time. Requires: InstallStackReport, unless zero.
  void SetPeriod(std::chrono::milliseconds period);

 private:
  using Clock = std::chrono::steady_clock;
  struct Pulse;  // of one executor
  struct Question;

  void Watch();
  void Look(Pulse& pulse, size_t executor, Clock::time_point now);

  RealEnv& env_;
  std::vector<std::shared_ptr<Pulse>> pulses_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::chrono::milliseconds period_{0};  // under the mutex, as the next one
  bool ended_ = false;
  std::thread thread_;  // while it was ever on
};

}  // namespace norn::server
