#pragma once
// Delays a connection's commands while its user exceeds the user's rate limit
// (engine/meter/meter.h).
//
// A forwarded client has its own connection on the node that owns the slot, so delaying that client
// does not delay the link that carries it.

#include <span>

#include "engine/exec/admit/command_service.h"
#include "engine/exec/partition/executor_state.h"

namespace norn::net {

// Runs `commands` like CommandService::Run, but in slices that are each expected to use about 10 ms
// of the rate. Sends the pending replies before it waits. Parks.
void RunAtRate(ExecutorState& state, CommandService& service, std::span<const RawCommand> commands,
               Session& session, ReplyWriter& reply, ReplySink& sink);

}  // namespace norn::net
