#pragma once
// Lets a RESTORE with a long payload decode it before it takes its lock
// (families/keys/restored_value.h). In a transaction or script the lock is held already, so the
// handler decodes the payload.
//
// maxmemory counts a value only once a key has it, so a thread decodes one payload at a time.

#include <algorithm>

#include "absl/functional/function_ref.h"
#include "engine/exec/admit/command_ref.h"
#include "engine/exec/admit/command_service.h"
#include "engine/exec/memory/growth.h"
#include "engine/exec/memory/request_memory.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/families/keys/restored_value.h"
#include "engine/persist/rdb_input.h"

namespace norn {

// The permit for a value that is being decoded. On a node that does not evict, the value must also fit
// beside the data.
class PayloadMemory final : public RequestMemory {
 public:
  using RequestMemory::RequestMemory;

 private:
  uint64_t Reserve(uint64_t needed, std::string* error) override {
    if (needed <= kSmallRequestBytes.value() || EvictsForGrowth(state_) ||
        DataMayGrow(state_, needed))
      return RequestMemory::Reserve(needed, error);
    *error = kNoRoomInProcess;
    return 0;
  }
};

// Decodes the payload, and calls `run`, which runs the command. Requires HasLongPayload, and that
// no lock is held. `permit` is the request's. Parks.
inline void RunWithLongPayload(const CommandRef& command, Session& session, ExecutorState& state,
                               const ReplySink& sink, const MemoryPermit& permit,
                               absl::FunctionRef<void()> run) {
  const WorkPace pace(persist::kDecodePieceBytes.value(),
                      [&state] { state.env.executor().Yield(); });
  while (state.decodes_payload) state.waits.Wait("payload", session);
  state.decodes_payload = true;
  RequestBudget unlimited;
  PayloadMemory memory(state);
  memory.terms() = {.is_capped = false,
                    .is_exact = true,
                    .has_turn = permit.bytes() != 0,
                    .covered_bytes = std::min<uint64_t>(command.request_bytes, permit.bytes())};
  RestoredValue value(command.words[3], {state.options(), state.key_map.hash_seed}, pace,
                      session.from_primary, session.from_primary ? unlimited : memory);
  memory.End();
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
