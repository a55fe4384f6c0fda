#pragma once
// A message is multiplied by its subscribers only when their executors deliver it. So a publisher may not get far ahead of those.

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "engine/base/number.h"
#include "engine/session/session.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/command_ref.h"
#include "engine/shard/gather.h"

namespace norn {

// Follows PUBLISH or SPUBLISH, whose `reply` counts the subscribers. Requires no token. Parks now and then.
inline void PacePublisher(ExecutorState& state, const CommandRef& command, const Session& session,
                          std::string_view reply) {
  if (!reply.starts_with(':') || session.from_primary) return;
  const uint64_t subscribers = ParseUint64(reply.substr(1, reply.find('\r') - 1)).value_or(0);
  const uint64_t bytes = subscribers * command.request_bytes;
  if (bytes == 0) return;
  const uint64_t messages_ahead_max = std::max<uint64_t>(state.budget.budget_bytes / 16 / bytes, 1);
  // Multiples of the golden ratio spread evenly, whichever other commands stand between the messages.
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  if (session.commands_processed * kGoldenRatio > UINT64_MAX / messages_ahead_max) return;
  env::Executor& executor = state.env.executor();
  OnEveryExecutor(executor, static_cast<uint32_t>(executor.Count()), [](uint32_t) {});
  RefreshBudget(state);
}

}  // namespace norn
