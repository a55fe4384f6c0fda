#include "engine/node/balancer.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"

namespace norn {
namespace {

// With fewer reads and writes in a period there is nothing to save.
constexpr uint64_t kSteadyTransfersMin = 10;
// The load that is expected of a new connection, so that a burst spreads before any sample shows it. A TLS handshake takes about
// two milliseconds of a period.
constexpr uint32_t kConnectionLoad = 4;
constexpr uint32_t kHandshakeLoad = 20;
// The recent load follows a rise by a half in each period, and a fall by a tenth, so that load which comes in bursts keeps its threads.
constexpr uint32_t kRiseDivisor = 2;
constexpr uint32_t kFallDivisor = 10;
// An overload this soon after connections came is blamed on them.
constexpr Duration kTrial = Duration::Seconds(1);
constexpr Duration kWariness = Duration::Seconds(60);
// With it a half of one connection is none, and three eighths of two are one.
constexpr uint32_t kFirstCredit = kPermille / 4;

// From this load of all executors on, executor 0 only orders writes. That ends at two thirds of it.
constexpr Knob kOffloadLoad("offload-permille", size_t{3} * kPermille);

// Lane::shown: milliseconds 42 | wary 1 | steady 1 | recent 10 | now 10.
constexpr int kLoadBits = 10;
constexpr uint64_t kLoadMask = (1U << kLoadBits) - 1;
constexpr int kSteadyShift = 2 * kLoadBits;
constexpr int kWaryShift = kSteadyShift + 1;
constexpr int kShownAtShift = kWaryShift + 1;

uint64_t ShownTime(Instant at) {
  return static_cast<uint64_t>(std::max<int64_t>(at.ns, 0) / 1000000);
}

// Returns the time before which a shown load is outdated.
Instant FreshFrom(const ExecutorState& state, Instant now) {
  const Duration round = Duration::Seconds(1) / state.options().hz;
  return now - std::max(round, Balancer::kSamplePeriod) * 3;
}

}  // namespace

Balancer::Balancer(env::Executor& executor)
    : executor_(executor), meter_(env::MeteredExecutor::Of(executor)), lanes_(executor.Count()) {}

void Balancer::Sample(const ExecutorState& state, Instant now) {
  Lane& lane = lanes_[state.index];
  const uint64_t transfers = state.stats.reads_processed + state.stats.writes_processed;
  const bool has_requests =
      transfers >= std::exchange(lane.transfers, transfers) + kSteadyTransfersMin;
  lane.load.steady = std::exchange(lane.had_requests, has_requests) && has_requests;
  lane.plan = {};
  if (!Balances(state)) return;
  Measure(lane, now);
  Show(lane, now);
  const uint64_t expected = lane.expected.Load(executor_);
  if (expected != 0) lane.expected.Add(executor_, -static_cast<int64_t>(expected - expected / 2));
  if (state.index == 0) DecideOffload(FreshFrom(state, now));
  lane.plan_id = static_cast<uint64_t>(now.ns) * lanes_.size() + state.index;
  lane.credit = kFirstCredit;
  const uint32_t first = FirstExecutor(state);
  if (state.index < first || !(lane.load.steady || lane.load.now >= kOverload)) return;
  const std::vector<ExecutorLoad> loads = AllLoads(FreshFrom(state, now));
  lane.plan = PlanMoves(std::span(loads).subspan(first), state.index - first);
  lane.plan.to += first;
}

std::vector<ExecutorLoad> Balancer::AllLoads(Instant fresh_from) {
  std::vector<ExecutorLoad> loads;
  loads.reserve(lanes_.size());
  for (Lane& lane : lanes_) loads.push_back(LoadOf(lane, fresh_from));
  return loads;
}

Balancer::Placement Balancer::Place(const ExecutorState& state, bool tls) {
  CHECK(state.index == 0);
  const uint32_t first = FirstExecutor(state);
  const uint32_t home = ChooseHome(first);
  lanes_[home].residents.Add(executor_, 1);
  if (!Balances(state)) return {.executor = home, .home = home};
  const std::vector<ExecutorLoad> loads = AllLoads(FreshFrom(state, state.env.clock().Now()));
  const uint32_t executor = first + PlanPlacement(std::span(loads).subspan(first));
  lanes_[executor].expected.Add(executor_, kConnectionLoad + (tls ? kHandshakeLoad : 0));
  return {.executor = executor, .home = home};
}

uint32_t Balancer::ChooseHome(uint32_t first) {
  uint32_t home = first;
  uint64_t fewest = UINT64_MAX;
  for (uint32_t i = first; i < lanes_.size(); ++i) {
    const uint64_t residents = lanes_[i].residents.Load(executor_);
    if (residents < fewest) home = i;
    fewest = std::min(fewest, residents);
  }
  return home;
}

// Short connections must not add up to a load that none of them will bring.
void Balancer::NoteClosed(uint32_t executor, uint32_t home, Instant created) {
  lanes_[home].residents.Add(executor_, -1);
  Lane& lane = lanes_[executor];
  if (created < lane.sampled_at || lane.expected.Load(executor_) < kConnectionLoad) return;
  lane.expected.Add(executor_, -int64_t{kConnectionLoad});
}

void Balancer::DecideOffload(Instant fresh_from) {
  const uint64_t before = offload_.bits;
  const size_t threshold = kOffloadLoad.value() * (before == kOffloaded ? 2 : 3) / 3;
  if (before == kInline && lanes_[0].load.recent < threshold / 8) return;  // it limits nothing
  size_t load = 0;
  for (Lane& lane : lanes_) load += LoadOf(lane, fresh_from).recent;
  executor_.CompareAndSwap(&offload_, before, load >= threshold ? kOffloaded : kInline);
  meter_->SetOffloadsWrites(load >= threshold);
}

uint32_t Balancer::FeedExecutor(const ExecutorState& state, ClientId replica) {
  if (lanes_.size() == 1) return 0;
  if (!state.options().io_threads_always_active && LoadWord(executor_, &offload_) == kInline)
    return 0;
  // Clients reach the last executors last.
  return static_cast<uint32_t>(lanes_.size() - 1 - replica.value % (lanes_.size() / 2));
}

bool Balancer::IsIdle(const ExecutorState& state) const {
  constexpr uint32_t kIdleLoad = 20;
  const Lane& lane = lanes_[state.index];
  return !lane.had_requests &&
         (state.options().io_threads_always_active || lane.load.recent < kIdleLoad);
}

void Balancer::Rest(const ExecutorState& state, Instant until) {
  if (!state.options().io_threads_always_active) Show(lanes_[state.index], until);
}

void Balancer::FavorBatches(const ExecutorState& state) {
  const config::Options& options = state.options();
  if (meter_ == nullptr || options.io_threads_always_active) return;
  if (options.target_sync_replicas == 0) meter_->FavorBatches();
}

void Balancer::Measure(Lane& lane, Instant now) {
  const Duration busy = meter_->BusyTime();
  if (lane.sampled_at != Instant::Past()) {
    const int64_t load = (busy - lane.busy).ns / ((now - lane.sampled_at).ns / kPermille + 1);
    const auto last = static_cast<uint32_t>(std::clamp<int64_t>(load, 0, kPermille));
    lane.load.now = std::min(last, std::exchange(lane.last_load, last));
    uint32_t& recent = lane.load.recent;
    recent = last > recent ? recent + (last - recent) / kRiseDivisor
                           : recent - (recent - last) / kFallDivisor;
    if (lane.load.now >= kOverload && now - kTrial < lane.took_at)
      lane.wary_until = now + kWariness;
    lane.load.wary = now < lane.wary_until;
  }
  lane.busy = busy;
  lane.sampled_at = now;
}

void Balancer::Show(Lane& lane, Instant now) {
  const uint64_t bits = ShownTime(now) << kShownAtShift | uint64_t{lane.load.wary} << kWaryShift |
                        uint64_t{lane.load.steady} << kSteadyShift |
                        uint64_t{lane.load.recent} << kLoadBits | lane.load.now;
  executor_.CompareAndSwap(&lane.shown, std::exchange(lane.shown_bits, bits), bits);
}

// An executor that has shown nothing for long is inside a long command, and has no room.
ExecutorLoad Balancer::LoadOf(Lane& lane, Instant fresh_from) {
  const uint64_t bits = LoadWord(executor_, &lane.shown);
  const auto expected = static_cast<uint32_t>(lane.expected.Load(executor_));
  const bool has_sampled = bits != 0;
  if (has_sampled && bits >> kShownAtShift < ShownTime(fresh_from))
    return {.now = kPermille, .recent = kPermille, .expected = expected};
  return {.now = static_cast<uint32_t>(bits & kLoadMask),
          .recent = static_cast<uint32_t>(bits >> kLoadBits & kLoadMask),
          .steady = (bits >> kSteadyShift & 1) != 0,
          .wary = (bits >> kWaryShift & 1) != 0,
          .expected = expected};
}

std::optional<uint32_t> Balancer::Judge(uint32_t executor, Instant created, Record* record) {
  Lane& lane = lanes_[executor];
  // Plan ids grow with time. An older plan must not judge, or two executors could pass a connection back and forth.
  if (record->judged_by >= lane.plan_id) return std::nullopt;
  record->judged_by = lane.plan_id;
  // A plan only halves a load in each period, which is too slow for a burst that needs many executors.
  if (lane.last_load >= kOverload && lane.sampled_at - created < kTrial) {
    return record->home == executor ? std::nullopt : std::optional(record->home);
  }
  lane.credit += lane.plan.share;
  if (lane.credit < kPermille) return std::nullopt;
  lane.credit -= kPermille;
  return lane.plan.to;
}

}  // namespace norn
