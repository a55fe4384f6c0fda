#pragma once
// Holds a connection's commands back while its user is above its rate (engine/meter/meter.h).
//
// A forwarded client has a connection of its own at the owner, so the link that carries it waits for nothing.

#include <span>

#include "engine/shard/command_service.h"
#include "engine/shard/executor_state.h"

namespace norn::net {

// As CommandService::Run, in slices that are expected to cost about 10 ms of the rate. Replies so far leave before a wait. Parks.
void RunAtRate(ExecutorState& state, CommandService& service, std::span<const RawCommand> commands,
               Session& session, ReplyWriter& reply, ReplySink& sink);

}  // namespace norn::net
