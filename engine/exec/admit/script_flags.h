#pragma once
// The flags by which the gate treats a script or a transaction. A script may declare its own, such
// as no-writes.

#include <cstdint>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/script_home.h"

namespace norn {

// Returns a row's `flags`, changed as the script has declared.
uint64_t RowFlags(uint64_t flags, const ScriptFlags& declared);

// Returns the flags of a command of Placement::kScript: the script's if it declares any, else the
// row's.
uint64_t FlagsOfScript(const CommandRef& command, const ExecutorState& state);
// As FlagsOfScript, for any command. For EXEC, returns the union over the queued commands.
uint64_t FlagsWithScripts(const CommandRef& command, const Session& session,
                          const ExecutorState& state);
// Tells whether the open transaction has queued a script that may write.
bool QueuesWritingScript(const Session& session, const ExecutorState& state);

}  // namespace norn
