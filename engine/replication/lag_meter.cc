#include "engine/replication/lag_meter.h"

#include <algorithm>

namespace norn {

void LagMeter::Sample(Instant at, StreamOffset end) {
  while (!samples_.empty() && samples_.back().end >= end) samples_.pop_back();
  samples_.push_back({at, end});
  if (samples_.size() <= kSamplesMax) return;
  size_t kept = 1;
  for (size_t i = 2; i < samples_.size(); i += 2) samples_[kept++] = samples_[i];
  samples_.resize(kept);
}

void LagMeter::Reach(StreamOffset offset) {
  for (; !samples_.empty() && samples_.front().end <= offset; samples_.pop_front()) {
    reached_at_ = std::max(samples_.front().at, reached_at_.value_or(Instant::Past()));
  }
}

int64_t LagMeter::LagSeconds(Instant now) const {
  return reached_at_ ? (now - *reached_at_).ns / Duration::Seconds(1).ns : -1;
}

}  // namespace norn
