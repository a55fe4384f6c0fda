#include "server/process/oom_score.h"

#include <algorithm>
#include <cerrno>
#include <fstream>

#include "server/env/errno_status.h"

namespace norn::server {
namespace {

constexpr int64_t kScoreMax = 1000;

}  // namespace

absl::Status OomScore::Start(const config::Options& options) {
  state_.mode = options.oom_score_adj;
  state_.of_primary = options.oom_score_adj_values[0];
  state_.of_replica = options.oom_score_adj_values[1];
  return Adjust();
}

absl::Status OomScore::Apply(const config::Options& options) {
  const State before = state_;
  const absl::Status adjusted = Start(options);
  if (!adjusted.ok()) state_ = before;
  return adjusted;
}

absl::Status OomScore::SetReplica(bool replica) {
  replica_ = replica;
  return Adjust();
}

absl::Status OomScore::Adjust() {
  if (state_.mode == config::OomScoreAdj::kNo) {
    if (!state_.replaced) return absl::OkStatus();
    const int64_t before = *state_.replaced;
    state_.replaced.reset();
    return Write(before);
  }
  if (!state_.replaced) {
    int64_t now = 0;
    errno = 0;
    if (!(std::ifstream(path_) >> now)) return ErrnoStatus(errno, "cannot read " + path_);
    state_.replaced = now;
  }
  const int64_t base = state_.mode == config::OomScoreAdj::kRelative ? *state_.replaced : 0;
  return Write(
      std::clamp(base + (replica_ ? state_.of_replica : state_.of_primary), -kScoreMax, kScoreMax));
}

absl::Status OomScore::Write(int64_t score) const {
  errno = 0;
  std::ofstream file(path_);
  file << score << std::endl;  // the kernel answers to the write
  return file ? absl::OkStatus() : ErrnoStatus(errno, "cannot write " + path_);
}

}  // namespace norn::server
