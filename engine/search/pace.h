#pragma once
// Pace: lets long work give way after a fixed number of steps. Steps are counted, not timed, so every build pauses at the same places.

#include <cstddef>
#include <functional>
#include <utility>

namespace norn::search {

class Pace {
 public:
  // A step costs some tens of nanoseconds: one document tested, or 256 bytes of a vector compared.
  static constexpr size_t kStepsPerPause = 8192;

  // Never pauses.
  Pace() = default;
  // `pause` may park. It returns false to stop the work.
  explicit Pace(std::function<bool()> pause) : pause_(std::move(pause)) {}

  // Counts steps. Returns false once the work has to stop.
  bool Step(size_t steps = 1) {
    steps_ += steps;
    if (steps_ >= kStepsPerPause && !stopped_) {
      steps_ = 0;
      stopped_ = pause_ != nullptr && !pause_();
    }
    return !stopped_;
  }
  bool stopped() const { return stopped_; }

 private:
  std::function<bool()> pause_;
  size_t steps_ = 0;
  bool stopped_ = false;
};

}  // namespace norn::search
