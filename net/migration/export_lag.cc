#include "net/migration/export_lag.h"
#include <algorithm>
#include <utility>

namespace norn::net {
namespace {

constexpr Duration kLagPeriod = Duration::Millis(250);
constexpr Duration kPauseWhenBehind = Duration::Millis(100);
constexpr int kPeriodsUntilOneThread = 3;
// The target applies on one thread, so it cannot catch up with one.
constexpr int kPeriodsUntilHalfAThread = 6;

}  // namespace

void ExportLag::OnMessage(const Message& message) {
  period_.sent_bytes += message.sent_bytes;
  period_.arrived_bytes += message.arrived_bytes;
  period_.took = period_.took + message.took;
  if (period_.took < kLagPeriod) return;
  const auto [sent, arrived, took] = std::exchange(period_, {});
  if (5 * arrived >= 4 * sent && arrived > kMessageBytes) {
    periods_behind_ = std::min(periods_behind_ + 1, kPeriodsUntilHalfAThread);
  } else if (3 * arrived < sent || arrived <= kMessageBytes) {
    periods_behind_ = std::max(periods_behind_ - 1, 0);
  }
  const auto sent_in_pause = static_cast<uint64_t>(static_cast<double>(sent) *
                                                   kPauseWhenBehind.seconds() / took.seconds());
  pause_bytes_ = std::max<uint64_t>(kMessageBytes, periods_behind_ > 0 ? sent_in_pause : 0);
}

std::optional<double> ExportLag::WriteLimit() const {
  if (periods_behind_ < kPeriodsUntilOneThread) return std::nullopt;
  return periods_behind_ < kPeriodsUntilHalfAThread ? 1 : 0.5;
}

}  // namespace norn::net
