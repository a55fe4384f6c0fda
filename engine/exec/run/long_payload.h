#pragma once
// Lets a RESTORE with a long payload decode it before it takes its lock
// (families/keys/restored_value.h). In a transaction or script the lock is held already, so the
// handler decodes the payload.
//
// maxmemory counts a value only once a key has it, so a thread decodes one payload at a time.

#include "absl/functional/function_ref.h"
#include "engine/exec/admit/command_ref.h"
#include "engine/exec/admit/command_service.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/run/runner.h"
#include "engine/families/keys/restored_value.h"
#include "engine/persist/rdb_input.h"

namespace norn {

// Decodes the payload, and calls `run`, which runs the command. Requires HasLongPayload, and that
// no lock is held. Parks.
inline void RunWithLongPayload(const CommandRef& command, Session& session, ExecutorState& state,
                               const ReplySink& sink, absl::FunctionRef<void()> run) {
  const WorkPace pace(persist::kDecodePieceBytes.value(),
                      [&state] { state.env.executor().Yield(); });
  while (state.decodes_payload) state.waits.Wait("payload", session);
  state.decodes_payload = true;
  const auto fits = [&state](uint64_t bytes) {
    const uint64_t kept = DataLimit(state) / 2;  // a collection's size is known only at its end
    return BudgetAllowsGrowth(state, bytes) ||
           Runner(state).MakeRoomFor({.bytes = bytes + bytes / 2, .data_bytes_min = kept}) ||
           Runner(state).MakeRoomFor({.bytes = bytes, .data_bytes_min = kept});
  };
  RestoredValue value(command.words[3], {state.options(), state.key_map.hash_seed}, pace,
                      session.from_primary,
                      session.from_primary ? GrowthCheck() : GrowthCheck(fits));
  if (value.error().empty() && state.effect_sink != nullptr) {
    value.Propagated(command.words[1], state.options(), state.env.clock().Wall().unix_ms(), pace);
  }
  state.decodes_payload = false;
  state.waits.WakeAll("payload");
  // No gate stops a primary's session, and the node may have left that primary meanwhile.
  if (session.from_primary && sink.Gone()) {
    session.close_after_reply = true;
  } else {
    session.restored = &value;
    run();
    session.restored = nullptr;
  }
  value.Discard(pace);
}

}  // namespace norn
