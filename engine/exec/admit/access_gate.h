#pragma once
// What the rules of a client's user say to its commands. Asked before a command goes anywhere, and again where it runs if the
// client's rights have changed meanwhile, or if that was long ago (EXEC).

#include <string>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

// The quick question, without a trace in ACL LOG: also for redis.acl_check_cmd. Never parks.
bool MayRun(const CommandRef& command, const Session& session, const ExecutorState& state);

// Before it is queued or run. Not empty: the error, which is then in ACL LOG as well.
std::string AccessText(const CommandRef& command, const Session& session, ExecutorState& state);

// The same where it runs, under its tokens.
std::string LateAccessText(const CommandRef& command, const Session& session, ExecutorState& state);

// For a command that a script of this client calls: the same, in Lua's words. Empty: it may run, and is not asked again.
std::string ScriptAccessText(CommandRef* command, const Session& session, ExecutorState& state);

}  // namespace norn
