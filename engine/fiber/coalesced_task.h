#pragma once
// CoalescedTask: work that may park for long, on a fiber of its own. Orders that arrive during a run share the next one, and a caller waits
// only as long as it likes.
//
// Belongs to one executor.

#include <cstdint>
#include <functional>
#include <utility>

#include "engine/fiber/spawn.h"
#include "engine/fiber/wait_queue.h"

namespace norn::net {

class CoalescedTask {
 public:
  CoalescedTask(env::Executor& executor, std::function<void()> work)
      : executor_(executor), work_(std::move(work)), progress_(executor) {}

  bool idle() const { return done_ == ordered_; }

  // Never parks.
  void Order() {
    const bool starts = idle();
    ++ordered_;
    if (!starts) return;
    SpawnFiber(executor_, [this] {
      while (!idle()) {
        const uint64_t taken = ordered_;
        work_();
        done_ = taken;
        progress_.WakeAll();
      }
    });
  }

  // Parks until all orders so far are carried out. Returns false at the deadline.
  bool Await(Instant deadline) {
    const uint64_t wanted = ordered_;
    while (done_ < wanted) {
      if (progress_.Wait(deadline) == env::ParkResult::kDeadline) break;
    }
    return done_ >= wanted;
  }

 private:
  env::Executor& executor_;
  const std::function<void()> work_;
  WaitQueue progress_;
  uint64_t ordered_ = 0;
  uint64_t done_ = 0;
};

}  // namespace norn::net
