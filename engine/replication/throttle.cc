#include "engine/replication/throttle.h"

#include <algorithm>
#include <utility>
#include "engine/base/knob.h"

namespace norn {
namespace {

constexpr Knob kBusyPercent("apply-busy-percent", 75);
// A limited replica is kept about so far behind, in the time that it needs to catch up.
constexpr Knob kTargetLagUs("throttle-lag-us", 100'000);
constexpr Duration kReportLifetime = Duration::Millis(300);
// A replica that keeps up acknowledges once a second.
constexpr Duration kSampleLifetime = Duration::Seconds(2);
// The rate of writes aims at so much of the replica's, while that is behind its target and while it is not.
constexpr double kRateBehind = 0.9;
constexpr double kRateAhead = 1.1;
// One report changes the limit by no more than these factors.
constexpr double kStepDown = 0.75;
constexpr double kStepUp = 1.1;

}  // namespace

void ApplyLoad::NoteApply(Duration took, Duration in_commands) {
  // It also routes them, and waits for the threads that help.
  constexpr int kWorkPerCommandTime = 8;
  NoteWait(std::clamp(took - in_commands * kWorkPerCommandTime, Duration(), took));
}

bool ApplyLoad::EndBatch(Instant now) {
  if (now - began_ < kPeriod) return false;
  const Duration passed = now - std::exchange(began_, now);
  const Duration worked = passed - std::exchange(waited_, Duration());
  const bool limited = worked.ns >= passed.ns / 100 * static_cast<int64_t>(kBusyPercent.value());
  return std::exchange(limited_, limited) || limited;
}

bool ApplyLoad::IsLimited(Instant now) const { return limited_ && now - began_ < kReportLifetime; }

void ThrottlePolicy::OnAck(ClientId id, const Ack& ack, StreamOffset end, Instant now) {
  const bool counts = ack.report == ApplyReport::kKeepsUp || ack.report == ApplyReport::kLimited;
  if (!counts || ack.applied < 0 || ack.applied > end) return OnLeave(id);
  const Sample sample{.applied = ack.applied, .end = end, .at = now};
  Sample& last = samples_.try_emplace(id.value, sample).first->second;
  if (now - last.at < ApplyLoad::kPeriod / 2) return;  // too short for a rate
  const Sample before = std::exchange(last, sample);
  if (!IsMostAdvanced(sample)) return;        // H1
  if (ack.report != ApplyReport::kLimited) {  // H2
    limited_until_ = Instant::Past();
  } else if (sample.applied > before.applied) {
    Adjust(before, sample);
    limited_for_ = id;
  }
}

void ThrottlePolicy::OnLeave(ClientId id) {
  samples_.erase(id.value);
  if (id == limited_for_) limited_until_ = Instant::Past();
}

// Replicas report at different times, so their lags are compared, not their offsets.
bool ThrottlePolicy::IsMostAdvanced(const Sample& sample) const {
  return std::ranges::none_of(samples_, [&](const auto& other) {
    return sample.at - other.second.at < kSampleLifetime && other.second.lag() < sample.lag();
  });
}

void ThrottlePolicy::Adjust(const Sample& before, const Sample& sample) {
  const auto applied = static_cast<double>(sample.applied - before.applied);
  const auto written = static_cast<double>(std::max<StreamOffset>(sample.end - before.end, 1));
  const double lag_us = static_cast<double>(sample.lag()) / applied *
                        static_cast<double>((sample.at - before.at).micros());
  const bool is_behind = lag_us > static_cast<double>(kTargetLagUs.value());
  const double limit = ReplicaLimit(sample.at);
  if (limit == threads_ && !is_behind) return;
  const double step =
      std::clamp((is_behind ? kRateBehind : kRateAhead) * applied / written, kStepDown, kStepUp);
  limit_ = std::clamp(limit * step, 1.0, threads_);  // H3
  limited_until_ = sample.at + kReportLifetime;
}

std::optional<double> ThrottlePolicy::Limit(Instant now) const {
  const double limit =
      std::min(ReplicaLimit(now), now < move_limited_until_ ? move_limit_ : threads_);
  return limit < threads_ ? std::optional(limit) : std::nullopt;
}

void ThrottlePolicy::LimitForMove(double threads, Instant now) {
  move_limit_ = threads;
  move_limited_until_ = now + kReportLifetime;
}

}  // namespace norn
