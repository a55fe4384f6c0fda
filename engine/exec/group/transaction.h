#pragma once
// MULTI, EXEC, DISCARD, WATCH and UNWATCH. EXEC takes the locks of every partition that a queued
// command or a watched key needs, and runs the whole queue under them, so no other client gets in
// between.
//
// Every function runs on the connection's fiber, and requires that no lock is held.

#include <cstddef>

#include "engine/exec/admit/command_gate.h"
#include "engine/exec/admit/command_ref.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/run/runner.h"

namespace norn {

// Copies the command into the transaction's queue, unless the transaction is broken, and replies
// QUEUED.
void QueueCommand(const CommandRef& command, Session& session, ReplyWriter& reply);

// Makes the open transaction, if there is one, fail at EXEC.
void BreakTransaction(Session& session);

// Ends the transaction and all watches, as DISCARD, RESET and a closing connection do. Parks if
// keys are watched.
void AbandonTransaction(Session& session, ExecutorState& state);

// Replies the gate's refusal. A refused EXEC abandons the open transaction, and any other refused
// command breaks it. May park.
void RefuseCommand(PreparedCommand& prepared, Session& session, ExecutorState& state,
                   Runner& runner, ReplyWriter& reply);

// Runs EXEC, which takes its locks through `gate` as every other command does. Requires a fresh
// clock in `runner`. Parks.
void RunExec(const CommandRef& command, CommandGate& gate, Session& session, ExecutorState& state,
             Runner& runner, ReplyWriter& reply);

// Runs MULTI, DISCARD, WATCH or UNWATCH. Requires a fresh clock in `runner`. Parks.
void RunTransactionCommand(const CommandRef& command, Session& session, ExecutorState& state,
                           Runner& runner, ReplyWriter& reply);

// Follows a transaction or script that has written, and waits until this node has its lease
// (AwaitLeaveToWrite). If the writes are lost instead, drops the reply, which starts at
// `reply_begin`, and closes the connection. Parks.
void AnswerIfKept(size_t reply_begin, Session& session, ExecutorState& state, ReplyWriter& reply);

}  // namespace norn
