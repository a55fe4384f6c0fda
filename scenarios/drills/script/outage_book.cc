#include "scenarios/drills/script/outage_book.h"

#include <algorithm>

namespace norn::scenarios::drills {
namespace {

// durability.md: a silent member is removed from the in-sync set within this.
constexpr Duration kRemovalWithin = Duration::Seconds(1);

Instant Later(Instant at, Duration by) { return at == Instant::Never() ? at : at + by; }

}  // namespace

bool OutageBook::IsAlone(const Deed& deed) const {
  return std::ranges::none_of(deeds_, [&](const Deed& other) {
    if (&other == &deed || other.costs == cost::kNothing) return false;
    const bool same_replica = other.node == deed.node && !other.led && !deed.led &&
                              (other.costs & deed.costs & cost::kFault) != 0;
    return !same_replica && other.began <= Later(deed.ended, settings_.recovery) &&
           deed.began <= Later(other.ended, settings_.recovery);
  });
}

bool OutageBook::NeedsOperator() const {
  return std::ranges::any_of(deeds_, [this](const Deed& deed) {
    if ((deed.costs & (cost::kMending | cost::kRuin)) != 0) return true;
    // Some other member keeps its data id, unless that was in trouble too.
    return (deed.costs & cost::kDataId) != 0 && !(settings_.survives_one && IsAlone(deed));
  });
}

Instant OutageBook::EndOf(const Deed& deed, bool in_shard) const {
  const bool fault = (deed.costs & cost::kFault) != 0;
  if (fault && !deed.led && !settings_.cluster) return Instant::Past();
  if (!IsAlone(deed)) return Later(deed.ended, settings_.recovery + kWaitOfSeveral);
  if (!fault || !settings_.survives_one) return Later(deed.ended, settings_.recovery);
  if (deed.led) return deed.began + settings_.recovery;
  return settings_.promised && in_shard ? deed.began + kRemovalWithin : Instant::Past();
}

Instant OutageBook::ExplainedUntil(absl::FunctionRef<bool(size_t node)> holds) const {
  if (NeedsOperator()) return Instant::Never();
  Instant until = Instant::Past();
  for (const Deed& deed : deeds_) {
    if ((deed.costs & cost::kOutage) != 0) until = std::max(until, EndOf(deed, holds(deed.node)));
  }
  return until;
}

}  // namespace norn::scenarios::drills
