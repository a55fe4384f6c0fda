#pragma once
// TargetArchives: holds a restore to the speed at which its target archives, so that it leaves no gap there. One fiber.

#include <cstddef>
#include <cstdint>

#include "net/backup/tool/primaries.h"

namespace norn::net::backup {

class TargetArchives {
 public:
  // The arguments must outlive this object.
  TargetArchives(env::Env& env, Primaries& primaries, const Tell& tell)
      : env_(env), primaries_(primaries), progress_(env, tell) {}

  // Counts a key that is sent, and tells whether AwaitRoom should follow.
  bool IsDueAfter(size_t bytes);
  // Parks while a primary says that waiting helps its uploads. A primary that does not answer is not waited for.
  void AwaitRoom();

 private:
  env::Env& env_;
  Primaries& primaries_;
  Progress progress_;
  uint64_t step_bytes_ = 0;
  uint64_t unchecked_bytes_ = 0;
  Duration waited_;
};

}  // namespace norn::net::backup
