#pragma once
// Pace: lets long work give way after a fixed number of steps. Steps are counted, not timed, so every build pauses at the same places.
// It also stops the work when that has built more bytes than its budget grants.

#include <cstddef>
#include <functional>
#include <utility>

#include "engine/base/request_budget.h"

namespace norn::search {

class Pace {
 public:
  // A step costs some tens of nanoseconds: one document tested, or 256 bytes of a vector compared.
  static constexpr size_t kStepsPerPause = 8192;
  static constexpr size_t kBytesPerStep = 256;

  // Never pauses.
  Pace() = default;
  // `pause` may park. It returns false to stop the work.
  explicit Pace(std::function<bool()> pause, size_t steps_per_pause = kStepsPerPause)
      : pause_(std::move(pause)), steps_per_pause_(steps_per_pause) {}

  // Counts steps. Returns false once the work has to stop.
  bool Step(size_t steps = 1) {
    steps_ += steps;
    if (steps_ >= steps_per_pause_ && !stopped_) {
      earlier_steps_ += std::exchange(steps_, 0);
      stopped_ = pause_ != nullptr && !pause_();
    }
    return !stopped_;
  }
  bool stopped() const { return stopped_; }
  size_t steps() const { return earlier_steps_ + steps_; }
  size_t steps_per_pause() const { return steps_per_pause_; }

  // Without a budget, which must outlive the pace, all bytes are granted.
  void set_budget(RequestBudget* budget) { budget_ = budget; }
  // Returns false if these or earlier bytes were refused; the pace has then stopped. Never parks.
  bool Take(size_t bytes) {
    if (budget_ != nullptr && !refused_ && !budget_->Take(bytes)) Refuse();
    return !refused_;
  }
  // Of what was taken. After a refusal the request only ends, and nothing counts any more.
  void Give(size_t bytes) {
    if (budget_ != nullptr && !refused_) budget_->Give(bytes);
  }
  // Stops the work for lack of memory.
  void Refuse() { stopped_ = refused_ = true; }
  bool refused() const { return refused_; }

 private:
  RequestBudget* budget_ = nullptr;
  bool refused_ = false;
  std::function<bool()> pause_;
  size_t steps_per_pause_ = kStepsPerPause;
  size_t steps_ = 0;  // since the last pause
  size_t earlier_steps_ = 0;
  bool stopped_ = false;
};

// Bytes that are taken from a pace, and go back when the claim ends.
class Claim {
 public:
  explicit Claim(Pace& pace) : pace_(pace) {}
  Claim(const Claim&) = delete;
  Claim& operator=(const Claim&) = delete;
  ~Claim() { pace_.Give(bytes_); }

  // Both return false if the pace has refused.
  bool Add(size_t bytes) {
    bytes_ += bytes;
    return pace_.Take(bytes);
  }
  bool Set(size_t bytes) {
    pace_.Give(std::exchange(bytes_, 0));
    return Add(bytes);
  }
  // Leaves the bytes taken, and returns how many they are.
  size_t Keep() { return std::exchange(bytes_, 0); }
  size_t bytes() const { return bytes_; }

 private:
  Pace& pace_;
  size_t bytes_ = 0;
};

}  // namespace norn::search
