#include "engine/node/storage/progress_log.h"

#include <algorithm>

namespace norn {

void ProgressLog::OnLoading(Instant now, Duration elapsed, uint64_t done_bytes,
                            uint64_t total_bytes) {
  if (now < next_line_) return;
  Postpone(now);
  const double seconds = std::max(elapsed.seconds(), 1e-3);
  const double rate = static_cast<double>(done_bytes) / seconds;
  const double left = static_cast<double>(total_bytes - std::min(done_bytes, total_bytes)) / rate;
  logger_.Notice("Loading: {:.0f}% ({:.1f} of {:.1f} MB), {:.1f} MB/s, {:.0f} s left",
                 total_bytes == 0
                     ? 0.0
                     : 100.0 * static_cast<double>(done_bytes) / static_cast<double>(total_bytes),
                 Megabytes(done_bytes), Megabytes(total_bytes), rate / (1024 * 1024), left);
}

void ProgressLog::OnNotWriting(Instant now) {
  writing_began_ = now;
  Postpone(now);
}

void ProgressLog::OnWriting(Instant now, std::string_view activity,
                            const SnapshotProgress& progress) {
  if (now < next_line_) return;
  Postpone(now);
  const double seconds = std::max((now - writing_began_).seconds(), 1e-3);
  const double done = static_cast<double>(progress.keys_done);
  const double total = static_cast<double>(std::max(progress.keys_total, progress.keys_done));
  const double left_s = done < 1 ? 0 : (total - done) / (done / seconds);
  logger_.Notice("{}: {:.0f}% ({} of {} keys), {:.1f} MB, {:.1f} MB/s, {:.0f} s left", activity,
                 total < 1 ? 100.0 : 100 * done / total, progress.keys_done, progress.keys_total,
                 Megabytes(progress.bytes_written), Megabytes(progress.bytes_written) / seconds,
                 left_s);
}

}  // namespace norn
