#include "engine/elastic/demand.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "engine/base/saturating_cast.h"
#include "engine/elastic/slot_pile.h"

namespace norn::elastic {
namespace {

constexpr double kMergeMean = 0.4;
// Memory is expected to rise as it does now for this long, which covers the start of nodes and the copy; but to double at most.
constexpr double kLeadSeconds = 20;
constexpr double kLeadFactorMax = 2;
// From here on a shard that is expected to pass its mark gives slots away.
constexpr double kEarlyPressure = 0.85;
constexpr double kHeavySlot = kSplitFill / 2;
// With the most shards, two are levelled if they differ by more.
constexpr double kLevelGap = 0.25;

uint32_t Percent(double share) {
  return SaturatingCast<uint32_t>(std::round(std::min(share, 1e4) * 100));
}

uint32_t RoundUp(double count) { return SaturatingCast<uint32_t>(std::ceil(std::min(count, 1e4))); }

void FillInUse(Round& round) {
  Figures& figures = round.plan.figures;
  Use used;
  Use marks;
  uint32_t reported = 0;
  for (const Shard& shard : round.shards) {
    figures.shards += shard.slot_count > 0;
    if (!shard.primary->report) continue;
    const Report& report = shard.report();
    figures.slots_moving += report.slots_leaving;
    figures.slots_copied += report.slots_copied;
    const auto share = [&](double Use::*of) {
      return report.limit.*of > 0 ? Percent(report.used.*of / report.limit.*of) : 0;
    };
    figures.memory_percent = std::max(figures.memory_percent, share(&Use::bytes));
    figures.busy_percent = std::max(figures.busy_percent, share(&Use::load));
    used = used + report.used;
    marks = marks + round.MarkOf(*shard.primary);
    ++reported;
  }
  if (reported == 0) return;
  figures.capacity_percent = Percent(used.ShareOf(marks) * reported / round.goals().most);
}

// One thread at a time runs the commands of a slot, so a slot can be too hot for a node that has threads to spare.
void NameHotSlot(Round& round, const Shard& shard) {
  const Report& report = shard.report();
  Use mark = round.MarkOf(*shard.primary);
  mark.load /= std::max(report.limit.load, 1.0);
  if (report.used.FitsIn(mark) || !round.Weigh(shard) || round.plan.figures.hot_slot) return;
  const std::vector<SlotUse> uses = UsesOfSlots(report);
  const auto hottest = std::ranges::max_element(
      uses, {}, [&](const SlotUse& slot) { return slot.use.ShareOf(mark); });
  if (hottest == uses.end() || hottest->use.FitsIn(mark)) return;
  const bool large = hottest->use.bytes / mark.bytes >= hottest->use.load / mark.load;
  round.plan.figures.hot_slot = hottest->slot;
  round.plan.figures.hot_keys = large ? report.largest_keys : report.busiest_keys;
  round.Say(State::kSteady,
            fmt::format("slot {} on {} is too {} for one shard, and cannot be split",
                        hottest->slot.value, shard.name(), large ? "large" : "busy"));
}

// Returns nullopt unless the shard is above its mark, or soon will be.
std::optional<Split> SplitOf(const Round& round, const Shard& shard) {
  const Report& report = shard.report();
  const Use mark = round.MarkOf(*shard.primary);
  const double memory = report.used.bytes / mark.bytes;
  const double memory_ahead = std::min(memory + report.rise_bytes_per_s * kLeadSeconds / mark.bytes,
                                       memory * kLeadFactorMax);
  const double load = report.load_known ? report.used.load / mark.load : 0;
  if (memory_ahead <= 1 && load <= 1) return std::nullopt;
  const bool memory_due = memory_ahead > 1 && memory > kEarlyPressure;
  if (load > 1 && (load > memory_ahead || !memory_due)) {
    return Split{.source = &shard,
                 .by = &Use::load,
                 .pressure = load,
                 .due = true,
                 .why = fmt::format("the threads of {} are {}% busy", shard.name(),
                                    Percent(report.used.load / report.limit.load))};
  }
  return Split{.source = &shard,
               .pressure = memory_ahead,
               .due = memory_due,
               .why = fmt::format("{} uses {}% of its memory{}", shard.name(),
                                  Percent(report.used.bytes / report.limit.bytes),
                                  memory > 1 ? "" : " and is filling up")};
}

// D2. Returns the pressure that may leave the shard.
double KeepHeaviest(const Round& round, Split& split) {
  const Report& report = split.source->report();
  const double mark = round.MarkOf(*split.source->primary).*split.by;
  std::vector<SlotUse> uses = UsesOfSlots(report);
  const auto heaviest =
      std::ranges::max_element(uses, {}, [&](const SlotUse& slot) { return slot.use.*split.by; });
  if (heaviest == uses.end() || heaviest->use.*split.by == 0) return 0;
  if (heaviest->use.*split.by > kHeavySlot * mark) {
    split.kept = heaviest->slot;
    split.kept_amount = heaviest->use.*split.by;
    uses.erase(heaviest);
  }
  for (const SlotUse& slot : uses) {
    split.heaviest_other.bytes = std::max(split.heaviest_other.bytes, slot.use.bytes);
    split.heaviest_other.load = std::max(split.heaviest_other.load, slot.use.load);
  }
  return split.pressure * (1 - split.kept_amount / report.used.*split.by);
}

// Finds those that take slots, for one split after the other.
class Takers {
 public:
  Takers(Round& round, const std::vector<Split>& splits) : round_(round) {
    const auto count = static_cast<uint32_t>(round.shards.size());
    new_left_ = round.goals().most - std::min(count, round.goals().most);
    for (const Shard& shard : round.shards) {
      const bool gives = std::ranges::find(splits, &shard, &Split::source) != splits.end();
      if (shard.IsCalm() && shard.report().load_known)
        (gives ? givers_ : others_).push_back(&shard);
    }
    std::ranges::stable_sort(others_, {}, [&](const Shard* one) { return round.PressureOf(*one); });
    std::ranges::reverse(givers_);
  }

  // Returns false if there are none. `movable`: as KeepHeaviest returns it.
  bool Find(Split& split, double movable) {
    std::erase(givers_, split.source);
    const double stays = std::max(split.pressure - movable, kSplitFill);
    const double leaves = std::min(movable, split.pressure - stays);
    if (FindRoom(split, leaves)) return true;
    split.new_shards = std::min(new_left_, std::max(RoundUp(leaves / kSplitFill), 1u));
    new_left_ -= split.new_shards;
    return split.new_shards > 0 || (split.due && FindLighter(split));
  }

 private:
  bool TakesHeaviest(const Split& split, const Shard& shard, double fill) const {
    return (shard.report().used + split.heaviest_other)
        .FitsIn(round_.MarkOf(*shard.primary) * fill);
  }

  // Returns those of `shards` where the slots would have as many copies as at their source (P4 of planner.h).
  std::vector<const Shard*> SafeFor(const Split& split, std::vector<const Shard*> shards) const {
    std::erase_if(shards, [&](const Shard* shard) {
      return round_.CopiesOf(*shard) < round_.CopiesOf(*split.source);
    });
    return shards;
  }

  // D3.
  bool FindRoom(Split& split, double leaves) {
    std::vector<const Shard*> found;
    for (const Shard* shard : SafeFor(split, others_)) {
      const double pressure = round_.PressureOf(*shard);
      if (leaves <= 0 || pressure > kHeavySlot || !TakesHeaviest(split, *shard, kSplitFill)) break;
      found.push_back(shard);
      leaves -= kSplitFill - pressure;
    }
    if (leaves > 0 || found.empty()) return false;
    for (const Shard* shard : found) std::erase(others_, shard);
    split.receivers = std::move(found);
    return true;
  }

  bool FindLighter(Split& split) {
    const auto pressure = [&](const Shard* shard) {
      return shard->report().used.*split.by / round_.MarkOf(*shard->primary).*split.by;
    };
    std::vector<const Shard*> from = SafeFor(split, others_);
    if (from.empty()) from = SafeFor(split, givers_);
    const auto lightest = std::ranges::min_element(from, {}, pressure);
    if (lightest == from.end() || pressure(split.source) - pressure(*lightest) <= kLevelGap) {
      return false;
    }
    split.receivers = {*lightest};
    std::erase(others_, *lightest);
    std::erase(givers_, *lightest);
    return true;
  }

  Round& round_;
  uint32_t new_left_ = 0;
  std::vector<const Shard*> others_;  // the lightest first
  std::vector<const Shard*> givers_;  // whose own split is yet to be looked at
};

std::vector<Split> FindSplits(Round& round) {
  std::vector<Split> wishes;
  for (const Shard& shard : round.shards) {
    if (!shard.primary->report || shard.moving) continue;
    NameHotSlot(round, shard);
    if (std::optional<Split> split = SplitOf(round, shard)) wishes.push_back(*std::move(split));
  }
  std::ranges::stable_sort(wishes, std::greater<>(), &Split::pressure);
  Takers takers(round, wishes);
  std::vector<Split> splits;
  std::set<const Shard*> receivers;
  for (Split& split : wishes) {
    if (receivers.contains(split.source)) continue;
    if (!round.Weigh(*split.source)) {
      round.Say(State::kGrowing, fmt::format("{}: weighing its slots", split.why));
      continue;
    }
    const double movable = KeepHeaviest(round, split);
    if (movable < kReliefMin) {
      round.Say(State::kSteady, fmt::format("{}, which moving slots would not change", split.why));
    } else if (takers.Find(split, movable)) {
      receivers.insert(split.receivers.begin(), split.receivers.end());
      splits.push_back(std::move(split));
    } else {
      round.Say(State::kSteady, fmt::format("{}, but elastic-shards allows no more than {}",
                                            split.why, Counted(round.goals().most, "shard")));
    }
  }
  return splits;
}

// D1.
uint32_t EnoughShards(const Round& round) {
  uint32_t heavy = 0;
  uint32_t light = 0;
  Use shares;
  for (const Shard& shard : round.shards) {
    if (!shard.primary->report || round.PressureOf(shard) > kMergeFill) {
      ++heavy;
      continue;
    }
    const Use mark = round.MarkOf(*shard.primary);
    const Use& used = shard.report().used;
    shares = shares + Use{.bytes = used.bytes / mark.bytes, .load = used.load / mark.load};
    ++light;
  }
  const uint32_t merged = std::max(RoundUp(std::max(shares.bytes, shares.load) / kMergeMean), 1u);
  return heavy + std::min(light, merged);
}

void AssessShrinking(Round& round, Demand& demand) {
  const Goals& goals = round.goals();
  const auto count = static_cast<uint32_t>(round.shards.size());
  demand.enough = demand.shrink_to = count + demand.new_shards;
  if (demand.new_shards > 0 || !round.may_tidy) return;
  demand.enough = std::clamp(EnoughShards(round), goals.least, goals.most);
  for (uint32_t fewer = count; fewer-- > demand.enough;) {
    const Duration held = round.timers.Held(fmt::format("{} shards would do", fewer));
    if (held >= goals.shrink_after || fewer >= goals.most) {
      demand.shrink_to = fewer;
    } else if (demand.shrink_to == count) {
      round.Say(State::kWaiting,
                fmt::format("{} would do: shrinking in {} s", Counted(demand.enough, "shard"),
                            SecondsLeft(held, goals.shrink_after)));
    }
  }
}

}  // namespace

Demand AssessDemand(Round& round) {
  FillInUse(round);
  Demand demand{.splits = FindSplits(round)};
  for (const Split& split : demand.splits) demand.new_shards += split.new_shards;
  const auto count = static_cast<uint32_t>(round.shards.size());
  if (count + demand.new_shards < round.goals().least) {
    demand.splits.clear();
    demand.new_shards = demand.below_least = round.goals().least - count;
  }
  AssessShrinking(round, demand);
  round.plan.figures.shards_wanted = demand.shrink_to;
  return demand;
}

}  // namespace norn::elastic
