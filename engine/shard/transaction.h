#pragma once
// MULTI, EXEC, DISCARD, WATCH, UNWATCH over shards: a transaction collects the tokens of every shard that a queued
// command or a watched key needs, and runs under all of them, so nothing can come between.
//
// All calls run on the connection's fiber; those that need tokens park.

#include <vector>

#include "engine/shard/command_ref.h"
#include "engine/shard/routing.h"
#include "engine/shard/runner.h"
#include "engine/shard/state/executor_state.h"

namespace norn {

// Keeps a copy of the command for EXEC; the reply is QUEUED. A broken transaction keeps nothing.
void QueueCommand(const CommandRef& command, Session& session, ReplyWriter& reply);

// A command was refused while the transaction was open: EXEC will abort.
void BreakTransaction(Session& session);

// MULTI ... UNWATCH themselves, chosen by the flags of `command`. Parks.
void RunTransactionCommand(const CommandRef& command, Session& session, ExecutorState& state,
                           Runner& runner, ReplyWriter& reply);

// Before the reply behind `reply_begin` leaves, which says that a transaction or script has written: waits until this node may write
// (AwaitLeaveToWrite). Where its writes are lost the client is told nothing, and its connection ends. Parks; holds no token.
void AnswerIfKept(size_t reply_begin, Session& session, ExecutorState& state, ReplyWriter& reply);

// Ends transaction and watches, as DISCARD, RESET and a closing connection do. Parks when keys are watched.
void AbandonTransaction(Session& session, ExecutorState& state);

}  // namespace norn
