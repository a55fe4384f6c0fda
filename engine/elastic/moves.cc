#include "engine/elastic/moves.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "engine/elastic/slot_pile.h"

namespace norn::elastic {
namespace {

// Slots that go to the first of several new shards might have to move again.
constexpr Duration kOthersPatience = Duration::Seconds(3);
// Above this share of its memory a shard does not wait for them.
constexpr double kUrgentShare = 0.75;
// Shares end at whole slots, so their room must exceed their quota.
constexpr double kRoomSlack = 1.1;
// A move for the sake of memory must not bring its target to the mark of load, nor the other way round.
constexpr double kOtherFillMax = 0.9;
constexpr double kAnyWeight = std::numeric_limits<double>::max();

// What one shard gives.
class Gifts {
 public:
  void Add(const NodeFacts& target, const SlotSet& slots) {
    if (slots.empty()) return;
    gifts_.push_back({target.id, slots});
    slot_count_ += slots.count();
    names_ += fmt::format("{}{}", names_.empty() ? "" : ", ", target.name);
  }

  void Order(Round& round, const Shard& source, State state, const std::string& why) {
    if (gifts_.empty()) return;
    round.Order(*source.primary, {.kind = Step::Kind::kGive, .gifts = std::move(gifts_)}, state,
                fmt::format("gives {} to {}: {}", Counted(slot_count_, "slot"), names_, why));
  }

 private:
  std::vector<Gift> gifts_;
  uint32_t slot_count_ = 0;
  std::string names_;
};

Use Inverse(const Use& mark) { return {.bytes = 1 / mark.bytes, .load = 1 / mark.load}; }

// Returns what the node may get on top of `used`, until it is at `fill` times its mark.
Use RoomOf(const Round& round, const NodeFacts& node, const Use& used, const Use& fill) {
  const Use mark = round.MarkOf(node);
  const Use brim = round.BrimOf(node);
  return {.bytes = std::max(std::min(mark.bytes * fill.bytes, brim.bytes) - used.bytes, 0.0),
          .load = std::max(std::min(mark.load * fill.load, brim.load) - used.load, 0.0)};
}

// Tells whether the shard may give slots now, and says why not.
bool MayGive(Round& round, const Shard& shard) {
  if (shard.sure && !shard.report().setback.empty()) {
    round.Say(State::kWaiting, fmt::format("{} {}", shard.name(), shard.report().setback));
  }
  return shard.IsCalm() && std::ranges::none_of(round.plan.steps, [&](const Step& step) {
           return step.primary == shard.primary->id;
         });
}

// Levels the source and its targets.
void GiveShares(Round& round, const Split& split, const Nodes& targets) {
  const Shard& source = *split.source;
  const bool fresh = split.receivers.empty();
  const auto used_by = [&](const NodeFacts* node) { return fresh ? Use{} : node->report->used; };
  const Use source_mark = round.MarkOf(*source.primary);
  Use used = source.report().used;
  Use marks = source_mark;
  for (const NodeFacts* node : targets) {
    used = used + used_by(node);
    marks = marks + round.MarkOf(*node);
  }
  const auto by = split.by;
  const auto other = by == &Use::bytes ? &Use::load : &Use::bytes;
  double level = used.*by / marks.*by;
  const bool keeps_more = split.kept_amount > level * source_mark.*by;
  if (keeps_more) {
    // Without subtracting, since a mark may be boundless.
    double target_marks = 0;
    for (const NodeFacts* node : targets) target_marks += round.MarkOf(*node).*by;
    level = (used.*by - split.kept_amount) / target_marks;
  }
  Use fill;
  fill.*by = std::max(kSplitFill, level * kRoomSlack);
  fill.*other = std::max(kSplitFill, used.*other / marks.*other * kRoomSlack);
  if (!fresh) fill.*other = std::min(fill.*other, kOtherFillMax);
  Use scale;
  scale.*by = 1 / source_mark.*by;
  SlotPile pile(source.report(), scale);
  if (split.kept) pile.Keep(*split.kept);
  pile.KeepOne();
  // The pile also weighs the slots themselves.
  const double weight_per_amount = pile.weight() / (source.report().used.*by - split.kept_amount);
  Gifts gifts;
  for (const NodeFacts* node : targets) {
    const Use mark = round.MarkOf(*node);
    double quota = level * mark.*by - used_by(node).*by;
    Use own_fill = fill;
    if (fresh) {
      quota = std::max(quota, split.heaviest_other.*by);
      const Use heaviest = split.heaviest_other * kRoomSlack;
      own_fill = {.bytes = std::max(fill.bytes, heaviest.bytes / mark.bytes),
                  .load = std::max(fill.load, heaviest.load / mark.load)};
    }
    const SlotPile::Share share =
        pile.Take(quota * weight_per_amount, RoomOf(round, *node, used_by(node), own_fill));
    if (fresh || share.use.*by >= kReliefMin / 2 * source_mark.*by) gifts.Add(*node, share.slots);
  }
  gifts.Order(round, source, fresh ? State::kGrowing : State::kBalancing, split.why);
  round.Say(State::kSteady, fmt::format("{}, and no shard has room for its slots", split.why));
}

// Every shard that is above the new mean gives what it has too much.
void FillToLeast(Round& round, const Nodes& targets) {
  std::vector<const Shard*> sources;
  bool weighed = true;
  for (const Shard& shard : round.shards) {
    if (shard.moving) return;
    if (!MayGive(round, shard)) continue;
    sources.push_back(&shard);
    weighed &= round.Weigh(shard);
  }
  if (!weighed || sources.empty()) return;
  const Use mark = round.MarkOf(*targets.front());
  std::vector<SlotPile> piles;
  double total = 0;
  for (const Shard* shard : sources) {
    SlotPile& pile = piles.emplace_back(shard->report(), Inverse(mark));
    // A slot that outweighs all others of its shard would leave nothing to divide.
    const double half = pile.weight() / 2;
    for (const SlotUse& slot : UsesOfSlots(shard->report())) {
      if (slot.use.ShareOf(mark) > half / 2) pile.Keep(slot.slot);
    }
    pile.KeepOne();
    total += pile.weight();
  }
  const double mean = total / static_cast<double>(piles.size() + targets.size());
  size_t next = 0;
  double missing = mean;  // by targets[next]
  Use given;              // to it
  for (size_t i = 0; i < piles.size(); ++i) {
    Gifts gifts;
    for (double surplus = piles[i].weight() - mean;
         surplus > mean / 100 && next < targets.size();) {
      const double quota = std::min(surplus, missing);
      const Use room = round.BrimOf(*targets[next]) - given;
      const SlotPile::Share share = piles[i].Take(quota, room);
      gifts.Add(*targets[next], share.slots);
      surplus -= quota;
      missing -= quota;
      given = given + share.use;
      if (missing > mean / 100) continue;
      ++next;
      missing = mean;
      given = {};
    }
    gifts.Order(round, *sources[i], State::kGrowing,
                fmt::format("elastic-shards asks for {}", Counted(round.goals().least, "shard")));
  }
}

struct Receiver {
  const Shard* shard;
  Use used;
  uint32_t slot_count;
};

// Returns false if the slots do not all fit, or have yet to be weighed; then `receivers` is unchanged.
bool EmptyShard(Round& round, const Shard& victim, std::vector<Receiver>& receivers, double fill,
                const std::string& why) {
  std::vector<Receiver> after = receivers;
  std::ranges::stable_sort(after, {}, [&](const Receiver& one) {
    const double slots = static_cast<double>(one.slot_count) / kSlotCount;
    return one.used.ShareOf(round.MarkOf(*one.shard->primary)) + slots * kReliefMin;
  });
  const auto room = [&](const Receiver& one) {
    return RoomOf(round, *one.shard->primary, one.used, {fill, fill});
  };
  Gifts gifts;
  const auto give = [&](Receiver& to, const SlotPile::Share& share) {
    gifts.Add(*to.shard->primary, share.slots);
    to.used = to.used + share.use;
    to.slot_count += share.slots.count();
  };
  if (victim.report().used.FitsIn(room(after.front()))) {
    SlotPile::Share all{.slots = {}, .use = victim.report().used};
    for (const SlotRange& range : victim.report().slots) all.slots.SetRange(range);
    give(after.front(), all);
  } else if (!round.Weigh(victim)) {
    round.Say(State::kShrinking, fmt::format("weighing the slots of {}", victim.name()));
    return false;
  } else {
    SlotPile pile(victim.report(), {});
    for (Receiver& receiver : after) give(receiver, pile.Take(kAnyWeight, room(receiver)));
    if (!pile.empty()) return false;
  }
  gifts.Order(round, victim, State::kShrinking, why);
  receivers = std::move(after);
  return true;
}

int64_t HighestRankOf(const Shard* shard) {
  int64_t highest = -1;
  for (const NodeFacts* node : shard->nodes()) highest = std::max(highest, RankOf(*node));
  return highest;
}

}  // namespace

void Grow(Round& round, const Demand& demand, Nodes ready) {
  const bool partial = !ready.empty() && ready.size() < demand.new_shards;
  const bool waits = partial && round.timers.Held("some new shards are ready") < kOthersPatience;
  if (demand.below_least > 0) {
    for (const Shard& shard : round.shards) round.Weigh(shard);
    if (ready.empty()) return;
    if (!waits) FillToLeast(round, ready);
    if (round.plan.state == State::kWaiting) return;
    return round.Say(State::kGrowing, "weighing the slots for the new shards");
  }
  for (const Split& split : demand.splits) {
    if (!split.due || !MayGive(round, *split.source)) continue;
    Nodes targets;
    for (const Shard* shard : split.receivers) {
      if (MayGive(round, *shard)) targets.push_back(shard->primary);
    }
    const Report& report = split.source->report();
    const bool urgent =
        report.limit.bytes > 0 && report.used.bytes > kUrgentShare * report.limit.bytes;
    if (ready.size() < split.new_shards && waits && !urgent) continue;
    const auto taken = ready.begin() + std::min<ptrdiff_t>(split.new_shards, std::ssize(ready));
    targets.insert(targets.end(), ready.begin(), taken);
    ready.erase(ready.begin(), taken);
    if (!targets.empty()) GiveShares(round, split, targets);
  }
}

void Shrink(Round& round, const Demand& demand) {
  const size_t count = round.shards.size();
  if (demand.shrink_to >= count || !round.whole || !round.plan.steps.empty()) return;
  const Goals& goals = round.goals();
  const bool forced = count > goals.most;
  std::vector<const Shard*> light;
  for (const Shard& shard : round.shards) {
    if (!MayGive(round, shard)) return;
    if (!shard.report().load_known) {
      return round.Say(State::kShrinking, fmt::format("measuring the load of {}", shard.name()));
    }
    if (forced || round.PressureOf(shard) <= kMergeFill) light.push_back(&shard);
  }
  if (light.size() < 2) return;
  // Shards that lack replicas are emptied first, so no slot loses a copy (P4 of planner.h).
  std::ranges::stable_sort(light, {}, [&](const Shard* shard) {
    return std::pair(goals.replicas - round.CopiesOf(*shard), HighestRankOf(shard));
  });
  const size_t surplus = count - (forced ? goals.most : demand.shrink_to);
  const size_t staying = light.size() - std::min(surplus, light.size() - 1);
  std::vector<Receiver> receivers;
  for (size_t i = 0; i < staying; ++i) {
    receivers.push_back({light[i], light[i]->report().used, light[i]->slot_count});
  }
  const std::string why =
      forced ? fmt::format("elastic-shards allows no more than {}", Counted(goals.most, "shard"))
             : fmt::format("{} would do", Counted(demand.shrink_to, "shard"));
  for (size_t i = light.size(); i-- > staying;) {
    if (EmptyShard(round, *light[i], receivers, kMergeFill, why) || !forced) continue;
    // The marks do not count against the operator's most; only maxmemory does.
    if (EmptyShard(round, *light[i], receivers, 1, why)) continue;
    if (EmptyShard(round, *light[i], receivers, kSlotCount, why)) continue;
    round.Say(State::kWaiting,
              fmt::format("{}, but the data of {} fits nowhere else", why, light[i]->name()));
  }
}

}  // namespace norn::elastic
