#include "scenarios/testbed/checkers/cluster/outage_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "scenarios/testbed/nodes/layout.h"

namespace norn::scenarios {
namespace {

constexpr int64_t kServedEveryNs = 5'000'000;
constexpr int64_t kUnservedEveryNs = 1'000'000;

// Errors of a node that does not serve, whatever it was asked.
constexpr std::array<std::string_view, 5> kOfService = {"CLUSTERDOWN", "READONLY", "MASTERDOWN",
                                                        "NOREPLICAS", "LOADING"};

double Seconds(int64_t ns) { return static_cast<double>(ns) / 1e9; }

// limits.md: a silent member is removed from the in-sync set within this, even if it is the last.
constexpr Duration kRemovalWithin = Duration::Millis(2500);
// guarantees.md: a killed primary whose host is up is replaced within this, whatever the node timeout is.
constexpr Duration kKillNoticedWithin = Duration::Seconds(1);

Instant Later(Instant at, Duration by) { return at == Instant::Never() ? at : at + by; }

}  // namespace

// ---- for clients ----

void OutageChecker::NoteAble(bool able, Instant now) {
  able_since_ = able ? std::min(able_since_, now) : Instant::Never();
  if (!able) return;
  able_at_ = now;
  for (const Disruption& disruption : disruptions_) {
    if (disruption.Has(cost::kDataId) && disruption.ended < now - bounds_.recovery)
      able_after_.emplace(&disruption, now);
  }
}

Instant OutageChecker::DueAt(absl::FunctionRef<bool(size_t node)> in_shard) const {
  Instant explained = Instant::Past();
  Instant steady_since = able_since_;
  Instant waits_until = long_wait_at_;
  for (const Disruption& disruption : disruptions_) {
    if (disruption.costs == cost::kNothing) continue;
    // A short disruption may lie between two looks, and a manual failover begins a wait of its own.
    steady_since = std::max(steady_since, disruption.began);
    if (disruption.ended <= able_at_) steady_since = std::max(steady_since, disruption.ended);
    // An order may begin a handover that times out.
    const bool hangs = disruption.Has(cost::kHung) && disruption.ended == Instant::Never();
    if (!disruption.Has(cost::kFault) && !hangs)
      waits_until = std::max(waits_until, Later(disruption.ended, kWaitOfSeveral));
    explained = std::max(explained, EndOfWaitForOperator(disruption));
    if (!disruption.Has(cost::kOutage)) continue;
    explained = std::max(explained, EndOfOutage(disruption, in_shard(disruption.node)));
  }
  waits_until = std::clamp(waits_until, steady_since, Later(steady_since, kWaitOfSeveral));
  return std::min(explained, Later(waits_until, bounds_.recovery));
}

// Past(): the disruption needs no operator.
Instant OutageChecker::EndOfWaitForOperator(const Disruption& disruption) const {
  if (disruption.Has(cost::kMending | cost::kRuin)) return disruption.repaired;
  if (!disruption.Has(cost::kDataId)) return Instant::Past();
  // Another member of its shard keeps its data id, unless that was in trouble too.
  if (bounds_.survives_one && IsAlone(disruption, Among::kItsShard)) return Instant::Past();
  const auto able = able_after_.find(&disruption);
  return able == able_after_.end() ? disruption.repaired
                                   : able->second + bounds_.recovery + kWaitOfSeveral;
}

bool OutageChecker::NeedsOperator() const {
  return std::ranges::any_of(disruptions_, [this](const Disruption& disruption) {
    return EndOfWaitForOperator(disruption) != Instant::Past();
  });
}

bool OutageChecker::IsAlone(const Disruption& disruption, Among among) const {
  return std::ranges::none_of(disruptions_, [&](const Disruption& other) {
    if (&other == &disruption || other.costs == cost::kNothing) return false;
    if (among == Among::kItsShard && other.shard != disruption.shard) return false;
    const bool same_replica = other.node == disruption.node && !other.led && !disruption.led &&
                              other.Has(disruption.costs & cost::kFault);
    return !same_replica && other.began <= Later(disruption.ended, bounds_.recovery) &&
           disruption.began <= Later(other.ended, bounds_.recovery);
  });
}

Instant OutageChecker::EndOfOutage(const Disruption& disruption, bool in_shard) const {
  const bool fault = disruption.Has(cost::kFault);
  if (fault && !disruption.led && !bounds_.cluster) return Instant::Past();
  if (!IsAlone(disruption, Among::kAllShards))
    return Later(disruption.ended, bounds_.recovery + kWaitOfSeveral);
  if (!fault || !bounds_.survives_one) return Later(disruption.ended, bounds_.recovery);
  if (disruption.led)
    return disruption.began +
           (disruption.Has(cost::kRefuses) ? kKillNoticedWithin : bounds_.recovery);
  return bounds_.synchronous && in_shard ? disruption.began + kRemovalWithin : Instant::Past();
}

// ---- for the nodes ----

void OutageChecker::Look(const std::vector<SlotService>& slots, int64_t now_ns) {
  slots_.resize(slots.size());
  for (size_t i = 0; i < slots.size(); ++i) LookAt(i, slots[i], now_ns);
  const bool all =
      std::all_of(slots.begin(), slots.end(), [](const SlotService& slot) { return slot.served; });
  next_ns_ = now_ns + (all ? kServedEveryNs : kUnservedEveryNs);
}

int64_t OutageChecker::BoundOf(SlotService::Wait wait) const {
  switch (wait) {
    case SlotService::Wait::kNothing:
      return bounds_.outage_ns;
    case SlotService::Wait::kLaterData:
      return bounds_.outage_ns + bounds_.old_data_ns;
    case SlotService::Wait::kComeback:
    case SlotService::Wait::kUnfit:
    case SlotService::Wait::kReplicas:
      return bounds_.outage_ns + bounds_.comeback_ns;
  }
  return bounds_.outage_ns;
}

void OutageChecker::LookAt(size_t index, const SlotService& service, int64_t now_ns) {
  Slot& slot = slots_[index];
  if (service.served) {
    if (slot.pause_since_ns >= 0) EndPause(index, now_ns);
    if (slot.able_since_ns >= 0) ++At(tallies_, CheckId::kBoundedOutage).examined;
    if (overdue_ && overdue_->index == index) {
      TellOverdue("", now_ns);
      overdue_.reset();
    }
    slot = Slot();
    return;
  }
  if (slot.out_since_ns < 0) slot.out_since_ns = now_ns;
  if (overdue_ && overdue_->index == index) TellOverdue(", and on", now_ns);
  if (service.by_hand && slot.pause_since_ns < 0) slot.pause_since_ns = now_ns;
  if (!service.able) {
    slot.able_since_ns = -1;
    return;
  }
  const bool waits_anew = std::exchange(slot.wait, service.wait) != service.wait;
  if (slot.able_since_ns < 0 || waits_anew) {
    slot.able_since_ns = now_ns;
    if (service.wait != SlotService::Wait::kReplicas) latest_wait_ns_ = now_ns;
  }
  // A primary that runs waits for the slots of all others, and so for the last that was hurt.
  if (service.wait == SlotService::Wait::kComeback) slot.able_since_ns = latest_wait_ns_;
  const int64_t lasted_ns = now_ns - slot.able_since_ns;
  if (lasted_ns <= BoundOf(service.wait)) return;
  NoteOverdue(index, service, now_ns);
}

void OutageChecker::NoteOverdue(size_t index, const SlotService& service, int64_t now_ns) {
  CheckTally& tally = At(tallies_, CheckId::kBoundedOutage);
  const bool first = tally.failures == 0;
  tally.Fail("");
  if (!first) return;
  overdue_ = {.index = index,
              .from_ns = slots_[index].out_since_ns,
              .cause = fmt::format("a quorum and node {} could have ended it from {:.3f} s on, and "
                                   "had {:.3f} s for it",
                                   service.node, Seconds(slots_[index].able_since_ns),
                                   Seconds(BoundOf(service.wait)))};
  TellOverdue(", and on", now_ns);
}

// Said anew as long as it lasts, so that the last words tell its end.
void OutageChecker::TellOverdue(std::string_view end, int64_t now_ns) {
  At(tallies_, CheckId::kBoundedOutage).message =
      fmt::format("no node took writes of {} for {:.3f} s, from {:.3f} s to {:.3f} s{}: {}",
                  SlotsText(overdue_->index), Seconds(now_ns - overdue_->from_ns),
                  Seconds(overdue_->from_ns), Seconds(now_ns), end, overdue_->cause);
}

std::string OutageChecker::SlotsText(size_t index) const {
  const cluster::SlotRange slots = ClusterLayout{.shards = slots_.size()}.SlotsOf(index);
  return fmt::format("slots {}-{}", slots.first.value, slots.last.value);
}

void OutageChecker::Refused(uint32_t by, const std::string& error, int64_t now_ns) {
  if (trouble_ns_ > now_ns - bounds_.aftermath_ns || slots_.empty()) return;
  const auto begins = [&error](std::string_view code) { return error.starts_with(code); };
  if (std::none_of(kOfService.begin(), kOfService.end(), begins)) return;
  At(tallies_, CheckId::kNoneRefused)
      .Fail(fmt::format("at {:.6f} s: node {} told a client {}", Seconds(now_ns), by, error));
}

void OutageChecker::EndPause(size_t index, int64_t now_ns) {
  const int64_t since_ns = slots_[index].pause_since_ns;
  if (trouble_ns_ > since_ns - bounds_.aftermath_ns) return;
  CheckTally& tally = At(tallies_, CheckId::kShortPause);
  ++tally.examined;
  ++At(tallies_, CheckId::kNoneRefused).examined;
  const int64_t lasted_ns = now_ns - since_ns;
  if (lasted_ns <= bounds_.pause_ns) return;
  tally.Fail(fmt::format(
      "a manual failover held writes of {} back for {:.0f} ms, from {:.3f} s to "
      "{:.3f} s",
      SlotsText(index), static_cast<double>(lasted_ns) / 1e6, Seconds(since_ns), Seconds(now_ns)));
}

}  // namespace norn::scenarios
