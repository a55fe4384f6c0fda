#pragma once
// The handlers of SCRIPT and FUNCTION; scripting_rows.h names them. EVAL, FCALL and their kin have none: engine/exec runs them.

#include "engine/command/command.h"

namespace norn::handlers {

// script_commands.cc
void ScriptDebug(CommandContext& c);
void ScriptExists(CommandContext& c);
void ScriptFlush(CommandContext& c);
void ScriptHelp(CommandContext& c);
void ScriptKillRunning(CommandContext& c);
void ScriptLoad(CommandContext& c);
void ScriptShow(CommandContext& c);

// function_commands.cc
void FunctionDelete(CommandContext& c);
void FunctionDump(CommandContext& c);
void FunctionFlush(CommandContext& c);
void FunctionHelp(CommandContext& c);
void FunctionKillRunning(CommandContext& c);
void FunctionList(CommandContext& c);
void FunctionLoad(CommandContext& c);
void FunctionRestore(CommandContext& c);
void FunctionStats(CommandContext& c);

}  // namespace norn::handlers
