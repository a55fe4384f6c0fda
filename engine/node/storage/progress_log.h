#pragma once
// Logs the progress of a load, save or rewrite that takes longer than a second: one line a second at most, for all of them together.

#include <cstdint>
#include <string_view>

#include "engine/base/time.h"
#include "engine/env/logger.h"
#include "engine/node/storage/snapshot.h"

namespace norn {

inline double Megabytes(uint64_t bytes) { return static_cast<double>(bytes) / (1024.0 * 1024.0); }

class ProgressLog {
 public:
  explicit ProgressLog(env::Logger& logger) : logger_(logger) {}

  // The next line is due a second after `now`.
  void Postpone(Instant now) { next_line_ = now + Duration::Seconds(1); }
  void OnLoading(Instant now, Duration elapsed, uint64_t done_bytes, uint64_t total_bytes);
  // No save or rewrite runs. The rate of the next one counts from the last such call.
  void OnNotWriting(Instant now);
  // `activity` begins the line.
  void OnWriting(Instant now, std::string_view activity, const SnapshotProgress& progress);

 private:
  env::Logger& logger_;
  Instant next_line_;
  Instant writing_began_;
};

}  // namespace norn
