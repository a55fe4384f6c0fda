#pragma once
// Long work that lets others run after each piece. The work is counted in bytes and no clock is read, so equal work pauses at equal
// places.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include "engine/base/check.h"

namespace norn {

class WorkPace {
 public:
  // Never pauses.
  WorkPace() = default;
  // Calls `pause`, which may park or throw, after about the work of copying `piece_bytes`. Requires piece_bytes > 0.
  WorkPace(size_t piece_bytes, std::function<void()> pause)
      : piece_bytes_(piece_bytes), pause_(std::move(pause)) {
    CHECK(piece_bytes > 0);
  }

  bool is_paced() const { return pause_ != nullptr; }

  // Announce calls `check`, which may throw to end the work.
  void set_size_check(std::function<void(uint64_t bytes)> check) { size_check_ = std::move(check); }
  // Says that the next step allocates so many bytes at once. Does not count them as work.
  void Announce(uint64_t bytes) const {
    if (size_check_ != nullptr) size_check_(bytes);
  }

  // Counts work as that of copying so many bytes.
  void NoteWork(size_t bytes) {
    work_bytes_ += bytes;
    if (__builtin_expect(work_bytes_ < piece_bytes_, 1)) return;
    work_bytes_ = 0;
    pause_();
  }
  // Gives `bytes` to `take` in parts, and counts each.
  template <typename Take>
  void InParts(std::string_view bytes, Take take) {
    while (!bytes.empty()) {
      const std::string_view part = bytes.substr(0, piece_bytes_);
      take(part);
      bytes.remove_prefix(part.size());
      NoteWork(part.size());
    }
  }
  void Copy(std::string_view from, char* to) {
    InParts(from, [&to](std::string_view part) { to += part.copy(to, part.size()); });
  }

 private:
  size_t piece_bytes_ = SIZE_MAX;
  size_t work_bytes_ = 0;  // since the last pause
  std::function<void()> pause_;
  std::function<void(uint64_t)> size_check_;
};

}  // namespace norn
