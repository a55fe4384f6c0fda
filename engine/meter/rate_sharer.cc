#include "engine/meter/rate_sharer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/meter/meter.h"

namespace norn::meter {
namespace {

constexpr double kSmoothingS = 0.5;
// A node counts as wanting more for so long after it has held a client back.
constexpr Duration kHungryFor = Duration::Seconds(1);
// A debt is paid in about so long, and leaves the user at least that part of its rate.
constexpr double kRepaymentS = 2;
constexpr double kRateLeftInDebt = 0.1;
// A node that was cut off reports all that it has counted at once.
constexpr double kDebtSecondsMax = 30;

double SecondsOf(Duration span) { return static_cast<double>(span.ns) / 1e9; }

}  // namespace

uint32_t RateSharer::Step(const std::map<std::string, Usage>& cells, uint64_t rate, Instant now) {
  CHECK(rate > 0);
  const auto whole = static_cast<double>(rate);
  const double burst_units = whole * SecondsOf(kRateBurst);
  if (std::exchange(rate_, rate) != rate) {
    nodes_.clear();
    for (const auto& [node, usage] : cells) nodes_[node].seen = usage;
    stepped_at_ = now;
    credit_units_ = burst_units;
    return kWholeRate;
  }
  CHECK(now > stepped_at_);
  const double passed_s = SecondsOf(now - std::exchange(stepped_at_, now));
  const double weight = passed_s / (passed_s + kSmoothingS);
  credit_units_ += whole * passed_s;
  for (const auto& [node, usage] : cells) {
    Demand& demand = nodes_[node];
    const double used = usage.units() - demand.seen.units();
    credit_units_ -= used;
    demand.units_per_s += (used / passed_s - demand.units_per_s) * weight;
    if (usage.delayed_us != demand.seen.delayed_us) demand.delayed_at = now;
    demand.seen = usage;
  }
  credit_units_ = std::clamp(credit_units_, -whole * kDebtSecondsMax, burst_units);
  const double allowed =
      std::max(whole + std::min(credit_units_, 0.0) / kRepaymentS, whole * kRateLeftInDebt);
  const double share = LevelFor(allowed, now) / whole * kWholeRate;
  return static_cast<uint32_t>(std::clamp(share, 1.0, static_cast<double>(kWholeRate)));
}

// If no node wants more, the busiest may take all that is left.
double RateSharer::LevelFor(double units_per_s, Instant now) const {
  std::vector<double> modest;
  for (const auto& [node, demand] : nodes_) {
    if (demand.delayed_at <= now - kHungryFor) modest.push_back(demand.units_per_s);
  }
  std::ranges::sort(modest);
  size_t sharing = nodes_.size();
  for (const double used : modest) {
    if (sharing == 1 || used * static_cast<double>(sharing) >= units_per_s) break;
    units_per_s -= used;
    --sharing;
  }
  return units_per_s / static_cast<double>(std::max<size_t>(sharing, 1));
}

}  // namespace norn::meter
