#pragma once
// Holds a connection's commands back while its user is above its rate (engine/meter/meter.h).
//
// A forwarded client has its own connection at the owner, so delaying it does not delay the link that carries it.

#include <span>

#include "engine/shard/command_service.h"
#include "engine/shard/state/executor_state.h"

namespace norn::net {

// As CommandService::Run, in slices that are expected to cost about 10 ms of the rate. Sends pending replies before it waits.
// Parks.
void RunAtRate(ExecutorState& state, CommandService& service, std::span<const RawCommand> commands,
               Session& session, ReplyWriter& reply, ReplySink& sink);

}  // namespace norn::net
