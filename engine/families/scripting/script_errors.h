#pragma once
// Errors of scripts and functions, byte for byte as Valkey words them.

#include "engine/command/command.h"
#include "engine/command/errors.h"
#include "engine/command/script_control.h"

namespace norn {

inline constexpr ErrorText kNoScriptFound = "NOSCRIPT No matching script.";
inline constexpr ErrorText kNoScriptFoundOfRedis = "NOSCRIPT No matching script. Please use EVAL.";
inline constexpr ErrorText kBusyWithScript =
    "BUSY Valkey is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";
inline constexpr ErrorText kBusyWithFunction =
    "BUSY Valkey is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.";

// `is_function`: of FUNCTION KILL; else of SCRIPT KILL.
void ReplyKill(CommandContext& c, ScriptKill outcome, bool is_function);

}  // namespace norn
