#pragma once
// The rows of scripts and functions; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/scripting/scripting_forms.h"
#include "engine/families/scripting/scripting_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kScriptingRows[] = {
    {"eval", -3, kNoScript | kSkipMonitor | kMayReplicate | kNoMandatoryKeys | kStale, "scripting", "idx:2>keynum:0:1:1(RW,ACCESS,UPDATE)", Placement::kScript, nullptr, "scripting", "2.6.0", "That of the script", "Runs a Lua script.", "script:string numkeys:integer [key:key]... [arg:string]..."},
    {"eval_ro", -3, kNoScript | kSkipMonitor | kNoMandatoryKeys | kStale | kReadonly, "scripting", "idx:2>keynum:0:1:1(RO,ACCESS)", Placement::kScript, nullptr, "scripting", "7.0.0", "That of the script", "Runs a read-only Lua script.", "script:string numkeys:integer [key:key]... [arg:string]..."},
    {"evalsha", -3, kNoScript | kSkipMonitor | kMayReplicate | kNoMandatoryKeys | kStale | kNamesScript, "scripting", "idx:2>keynum:0:1:1(RW,ACCESS,UPDATE)", Placement::kScript, nullptr, "scripting", "2.6.0", "That of the script", "Runs a cached Lua script by its SHA1 digest.", "sha1:string numkeys:integer [key:key]... [arg:string]..."},
    {"evalsha_ro", -3, kNoScript | kSkipMonitor | kNoMandatoryKeys | kStale | kReadonly | kNamesScript, "scripting", "idx:2>keynum:0:1:1(RO,ACCESS)", Placement::kScript, nullptr, "scripting", "7.0.0", "That of the script", "Runs a cached read-only Lua script by its SHA1 digest.", "sha1:string numkeys:integer [key:key]... [arg:string]..."},
    {"fcall", -3, kNoScript | kSkipMonitor | kMayReplicate | kNoMandatoryKeys | kStale | kCallsFunction, "scripting", "idx:2>keynum:0:1:1(RW,ACCESS,UPDATE)", Placement::kScript, nullptr, "scripting", "7.0.0", "That of the function", "Calls a function.", "function:string numkeys:integer [key:key]... [arg:string]..."},
    {"fcall_ro", -3, kNoScript | kSkipMonitor | kNoMandatoryKeys | kStale | kReadonly | kCallsFunction, "scripting", "idx:2>keynum:0:1:1(RO,ACCESS)", Placement::kScript, nullptr, "scripting", "7.0.0", "That of the function", "Calls a read-only function.", "function:string numkeys:integer [key:key]... [arg:string]..."},
    {"function", -2, 0, "", "", Placement::kHome, nullptr, "scripting", "7.0.0", "That of the subcommand", "Commands for functions and their libraries.", ""},
    {"script", -2, 0, "", "", Placement::kHome, nullptr, "scripting", "2.6.0", "That of the subcommand", "Commands for the script cache.", ""},
};

inline constexpr CommandSpec kScriptingSubcommandRows[] = {
    {"function|delete", 3, kNoScript | kWrite, "scripting", "", Placement::kAllShards, handlers::FunctionDelete, "scripting", "7.0.0", "O(1)", "Deletes a library with its functions.", "library-name:string", "request_policy:all_shards,response_policy:all_succeeded"},
    {"function|dump", 2, kNoScript | kShowsData, "scripting", "", Placement::kHome, handlers::FunctionDump, "scripting", "7.0.0", "O(N), N the functions", "Returns a serialized form of all libraries, for FUNCTION RESTORE.", ""},
    {"function|flush", -2, kNoScript | kWrite, "scripting", "", Placement::kAllShards, handlers::FunctionFlush, "scripting", "7.0.0", "O(N), N the functions", "Deletes all libraries.", "[flush-type:oneof(async:ASYNC|sync:SYNC)]", "request_policy:all_shards,response_policy:all_succeeded"},
    {"function|help", 2, kLoading | kStale, "scripting", "", Placement::kHome, handlers::FunctionHelp, "scripting", "7.0.0", "O(1)", "Lists the subcommands of FUNCTION.", ""},
    {"function|kill", 2, kNoScript | kAllowBusy, "scripting", "", Placement::kHome, handlers::FunctionKillRunning, "scripting", "7.0.0", "O(1)", "Terminates the running function.", "", "request_policy:all_shards,response_policy:one_succeeded"},
    {"function|list", -2, kNoScript | kShowsData, "scripting", "", Placement::kHome, handlers::FunctionList, "scripting", "7.0.0", "O(N), N the functions", "Lists the libraries.", "[library-name-pattern:string=LIBRARYNAME] [withcode:WITHCODE]", "nondeterministic_output_order"},
    {"function|load", -3, kNoScript | kWrite | kDenyOom, "scripting", "", Placement::kAllShards, handlers::FunctionLoad, "scripting", "7.0.0", "O(1), plus what the compiler takes", "Loads a library of functions.", "[replace:REPLACE] function-code:string", "request_policy:all_shards,response_policy:all_succeeded"},
    {"function|restore", -3, kNoScript | kWrite | kDenyOom, "scripting", "", Placement::kAllShards, handlers::FunctionRestore, "scripting", "7.0.0", "O(N), N the functions of the payload", "Restores libraries from the output of FUNCTION DUMP.", "serialized-value:string [policy:oneof(flush:FLUSH|append:APPEND|replace:REPLACE)]", "request_policy:all_shards,response_policy:all_succeeded"},
    {"function|stats", 2, kNoScript | kAllowBusy | kShowsData, "scripting", "", Placement::kHome, handlers::FunctionStats, "scripting", "7.0.0", "O(1)", "Returns the running function and the number of libraries and functions.", "", "nondeterministic_output,request_policy:all_shards,response_policy:special"},
    {"script|debug", 3, kNoScript, "scripting", "", Placement::kHome, handlers::ScriptDebug, "scripting", "3.2.0", "O(1)", "Sets the debug mode of the scripts that follow.", "mode:oneof(yes:YES|sync:SYNC|no:NO)"},
    {"script|exists", -3, kNoScript, "scripting", "", Placement::kHome, handlers::ScriptExists, "scripting", "2.6.0", "O(N), N the digests given", "Returns which scripts are in the script cache.", "sha1:string...", "request_policy:all_shards,response_policy:agg_logical_and"},
    {"script|flush", -2, kNoScript, "scripting", "", Placement::kHome, handlers::ScriptFlush, "scripting", "2.6.0", "O(N), N the scripts", "Removes all scripts from the script cache.", "[flush-type:oneof(async:ASYNC|sync:SYNC)@6.2.0]", "request_policy:all_nodes,response_policy:all_succeeded"},
    {"script|help", 2, kLoading | kStale, "scripting", "", Placement::kHome, handlers::ScriptHelp, "scripting", "5.0.0", "O(1)", "Lists the subcommands of SCRIPT.", ""},
    {"script|kill", 2, kNoScript | kAllowBusy, "scripting", "", Placement::kHome, handlers::ScriptKillRunning, "scripting", "2.6.0", "O(1)", "Terminates the running script.", "", "request_policy:all_shards,response_policy:one_succeeded"},
    {"script|load", 3, kNoScript | kStale, "scripting", "", Placement::kHome, handlers::ScriptLoad, "scripting", "2.6.0", "O(N), N the bytes of the script", "Loads a script into the script cache.", "script:string", "request_policy:all_nodes,response_policy:all_succeeded"},
    {"script|show", 3, kNoScript, "scripting", "", Placement::kHome, handlers::ScriptShow, "scripting", "8.0.0", "O(1)", "Returns the source of a script of the script cache.", "sha1:string"},
};
// clang-format on

inline constexpr Family kScriptingFamily = {.name = "scripting",
                                            .commands = kScriptingRows,
                                            .subcommands = kScriptingSubcommandRows,
                                            .forms = kScriptingForms,
                                            .words = kScriptingWords,
                                            .undrawn = kScriptingUndrawn};

}  // namespace norn
