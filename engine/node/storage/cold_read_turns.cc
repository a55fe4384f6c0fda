#include "engine/node/storage/cold_read_turns.h"

#include "engine/base/check.h"
#include "engine/config/budget_plan.h"
#include "engine/env/allocator.h"
#include "engine/exec/memory/memory_budget.h"

namespace norn {

void ColdReadTurns::Begin(ExecutorState& state, uint64_t bytes) {
  constexpr Duration kTurnPoll = Duration::Millis(1);
  env::Executor& executor = state.env.executor();
  const uint64_t bytes_max = config::ThresholdsOf(state.options(), executor.Count()).target_bytes;
  const auto fits = [&] {
    return MeasureProcess(state) + reading_bytes_.Load(executor) + bytes <= bytes_max;
  };
  const uint64_t turn = callers_.Add(executor, 1) - 1;
  while (admitted_.Load(executor) != turn || (reading_bytes_.Load(executor) != 0 && !fits()))
    executor.Park(state.env.clock().Now() + kTurnPoll);
  // The allocator would keep the freed buffers of each walker that has had a turn.
  if (env::Allocator* const allocator = env::Allocator::Of(state.env);
      allocator != nullptr && !fits())
    allocator->ReleaseFreedPages();
  reading_bytes_.Add(executor, static_cast<int64_t>(bytes));
  admitted_.Add(executor, 1);
}

void ColdReadTurns::End(ExecutorState& state, uint64_t bytes) {
  CHECK(reading_bytes_.Load(state.env.executor()) >= bytes);
  reading_bytes_.Add(state.env.executor(), -static_cast<int64_t>(bytes));
}

}  // namespace norn
