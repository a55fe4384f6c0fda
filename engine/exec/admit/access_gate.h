#pragma once
// Checks a command against the ACL of the client's user. The gate checks before the command is
// queued or run. The runner checks again if the client's rights have changed meanwhile, and for the
// commands of a transaction.

#include <string>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

// Tells whether the user may run the command, and adds nothing to ACL LOG. Also serves
// redis.acl_check_cmd. Never parks.
bool MayRun(const CommandRef& command, const Session& session, const ExecutorState& state);

// Returns the error for a command that is about to be queued or run, and adds it to ACL LOG. Empty:
// the command is allowed.
std::string AccessText(const CommandRef& command, const Session& session, ExecutorState& state);

// As AccessText, for the second check, under the command's locks.
std::string LateAccessText(const CommandRef& command, const Session& session, ExecutorState& state);

// As AccessText, for a command that a script calls, with the error texts that scripts get. An
// allowed command is not checked again.
std::string ScriptAccessText(CommandRef* command, const Session& session, ExecutorState& state);

}  // namespace norn
