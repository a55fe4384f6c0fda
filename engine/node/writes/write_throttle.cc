#include "engine/node/writes/write_throttle.h"

#include <algorithm>
#include "engine/base/check.h"
#include "engine/exec/partition/locks/shared_sum.h"
#include "engine/fiber/spawn.h"

namespace norn {
namespace {

// Shorter waits cost more than they save, and add up in the due time.
constexpr Duration kThrottleWaitMin = Duration::Millis(1);
constexpr Duration kThrottleWaitMax = Duration::Millis(50);

}  // namespace

void WriteThrottle::SetLimit(std::optional<double> threads) {
  CHECK(threads.value_or(1) > 0);
  if (std::exchange(limits_[0], threads) == threads) return;
  for (size_t i = 1; i < limits_.size(); ++i)
    PostCall(executor_, i, [this, i, threads] { limits_[i] = threads; });
}

void WriteThrottle::Delay(ExecutorState& state, Session& session, Duration work, double threads) {
  const Instant now = state.env.clock().Now();
  const Duration cost{static_cast<int64_t>(static_cast<double>(work.ns) / threads)};
  Instant due;
  for (uint64_t seen = LoadWord(executor_, &due_ns_);;) {
    due = std::min(std::max(Instant{static_cast<int64_t>(seen)}, now - work) + cost,
                   now + kThrottleWaitMax);
    const uint64_t found = executor_.CompareAndSwap(&due_ns_, seen, static_cast<uint64_t>(due.ns));
    if (std::exchange(seen, found) == found) break;
  }
  if (due - now < kThrottleWaitMin) return;
  state.stats.repl_throttled_us += static_cast<uint64_t>((due - now).micros());
  Wait("throttle", session, [&] {
    while (executor_.Park(due) == env::ParkResult::kWoken) {
    }
  });
}

}  // namespace norn
