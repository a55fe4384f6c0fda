#include "net/backup/tool/target_archives.h"

#include <algorithm>

namespace norn::net::backup {

bool TargetArchives::IsDueAfter(size_t bytes) {
  constexpr uint64_t kCommandOverheadBytes = 96;
  unchecked_bytes_ += bytes + kCommandOverheadBytes;
  return unchecked_bytes_ >= step_bytes_;
}

void TargetArchives::AwaitRoom() {
  constexpr uint64_t kStepsInBuffer = 8;
  constexpr Duration kPoll = Duration::Millis(20);
  unchecked_bytes_ = 0;
  for (;;) {
    const auto infos = primaries_.AskEach(primaries_.Addresses(), {"INFO", "persistence"});
    if (!infos.ok()) {
      if (step_bytes_ == 0) step_bytes_ = uint64_t{1} << 20;
      return;
    }
    bool is_congested = false;
    step_bytes_ = UINT64_MAX;
    for (const Reply& info : *infos) {
      const uint64_t buffer_bytes = NumberOfInfo(info.text, "archive_buffer_bytes");
      if (buffer_bytes > 0) step_bytes_ = std::min(step_bytes_, buffer_bytes / kStepsInBuffer);
      is_congested |= NumberOfInfo(info.text, "archive_congested") == 1;
    }
    if (!is_congested) return;
    env_.executor().Park(env_.clock().Now() + kPoll);
    waited_ = waited_ + kPoll;
    progress_.Note("ms of waiting for the target's archive",
                   static_cast<uint64_t>(waited_.millis()));
  }
}

}  // namespace norn::net::backup
