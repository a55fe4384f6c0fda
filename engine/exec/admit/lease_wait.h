#pragma once
// Decides whether a command waits for the next lease of a primary whose lease has lapsed.

#include "engine/config/durability.h"
#include "engine/exec/admit/redirect.h"
#include "engine/exec/admit/script_flags.h"

namespace norn {

// Tells whether this primary expects a lease, and the command needs it. Requires command.has_slot().
inline bool AwaitsLease(const CommandRef& command, const Session& session,
                        const ExecutorState& state) {
  // The runner reads the clock again. A lease that ended in between would refuse the command.
  constexpr Duration kMargin = Duration::Millis(2);
  const cluster::WriteFence& fence = state.fence;
  if (fence.awaited_until == Instant::Past() || !state.routes.is_primary) return false;
  const bool fences_reads = fence.reads && !config::AllowsReadsWithoutLease(state.options());
  if ((command.spec->flags & (kReadonly | kPubSub)) != 0 && !fences_reads) return false;
  const Instant now = state.env.clock().Now();
  if (now + kMargin < fence.until || now >= fence.awaited_until) return false;
  const SlotId slot{command.slot};
  if (!state.routes.ShardServes(slot) && !state.routes.importing.contains(slot)) return false;
  return fences_reads ||
         (FlagsWithScripts(command, session, state) & (kWrite | kMayReplicate)) != 0;
}

}  // namespace norn
