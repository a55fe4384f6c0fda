#include <fmt/format.h>

#include <utility>
#include <vector>

#include "engine/base/glob.h"
#include "engine/base/plant.h"
#include "engine/command/replies.h"
#include "engine/command/script_control.h"
#include "engine/families/scripting/compile_cost.h"
#include "engine/families/scripting/script_errors.h"
#include "engine/families/scripting/scripting_handlers.h"
#include "engine/persist/dump_payload.h"
#include "engine/persist/function_payload.h"

namespace norn {

void ReplyKill(CommandContext& c, ScriptKill outcome, bool is_function) {
  switch (outcome) {
    case ScriptKill::kKilled:
      return c.reply.Ok();
    case ScriptKill::kNotBusy:
      return c.reply.Error("NOTBUSY No scripts in execution right now.");
    case ScriptKill::kHasWritten:
      return c.reply.Error(
          "UNKILLABLE Sorry the script already executed write commands against the dataset. You "
          "can "
          "either wait the script termination or kill the server in a hard way using the SHUTDOWN "
          "NOSAVE command.");
    case ScriptKill::kFromPrimary:
      return c.reply.Error(
          "UNKILLABLE The busy script was sent by a master instance in the context of replication "
          "and cannot be killed.");
    case ScriptKill::kOtherKind:
      return c.reply.Error(is_function ? kBusyWithScript : kBusyWithFunction);
  }
}

namespace {

// "lua" is the only engine.
constexpr std::string_view kEngine = "LUA";

void ReplyFunction(ReplyWriter& reply, const LibraryFunction& function) {
  reply.Map(3);
  reply.Bulk("name");
  reply.Bulk(function.name);
  reply.Bulk("description");
  if (function.description) {
    reply.Bulk(*function.description);
  } else {
    reply.Null();
  }
  reply.Bulk("flags");
  const std::vector<std::string_view> flags = FlagNames(function.flags);
  reply.Set(flags.size());
  for (const std::string_view flag : flags) reply.Simple(flag);
}

void ReplyLibrary(ReplyWriter& reply, const Library& library, bool with_code) {
  reply.Map(with_code ? 4 : 3);
  reply.Bulk("library_name");
  reply.Bulk(library.name);
  reply.Bulk("engine");
  reply.Bulk(kEngine);
  reply.Bulk("functions");
  reply.Array(library.functions.size());
  for (const LibraryFunction& function : library.functions) ReplyFunction(reply, function);
  if (!with_code) return;
  reply.Bulk("library_code");
  reply.Bulk(library.code);
}

struct ListOptions {
  std::optional<std::string_view> pattern;
  bool with_code = false;
};

std::optional<ListOptions> ReadListOptions(CommandContext& c) {
  ListOptions options;
  for (size_t i = 2; i < c.count(); ++i) {
    if (!options.with_code && WordIs(c.word(i), "withcode")) {
      options.with_code = true;
    } else if (!options.pattern && WordIs(c.word(i), "libraryname")) {
      if (i + 1 == c.count()) {
        c.reply.Error("ERR library name argument was not given");
        return std::nullopt;
      }
      options.pattern = c.word(++i);
    } else {
      c.reply.Error(fmt::format("ERR Unknown argument {}", UpToNul(c.word(i))));
      return std::nullopt;
    }
  }
  return options;
}

enum class RestorePolicy : uint8_t { kAppend, kReplace, kFlush };

std::optional<RestorePolicy> ReadRestorePolicy(CommandContext& c) {
  if (c.count() == 3 || WordIs(c.word(3), "append")) return RestorePolicy::kAppend;
  if (WordIs(c.word(3), "replace")) return RestorePolicy::kReplace;
  if (WordIs(c.word(3), "flush")) return RestorePolicy::kFlush;
  c.reply.Error("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  return std::nullopt;
}

// Loads all before it adds one, so that an error leaves everything as it was.
absl::StatusOr<LibrarySet> RestoredLibraries(CommandContext& c, std::string_view payload,
                                             RestorePolicy policy) {
  const absl::StatusOr<std::vector<std::string>> codes = persist::ReadFunctionPayload(payload);
  if (!codes.ok()) return codes.status();
  LibrarySet restored;
  for (const std::string& code : *codes) {
    const absl::StatusOr<LibraryPtr> library = c.scripts->LoadLibrary(&restored, code, false);
    if (!library.ok()) return library.status();
  }
  if (policy == RestorePolicy::kFlush) return restored;
  LibrarySet joined = c.scripts->libraries();
  // A function may have gone from one library to another: what is replaced makes room before anything is added.
  if (policy == RestorePolicy::kReplace) {
    for (const auto& [name, library] : restored.libraries()) joined.Remove(name);
  }
  for (const auto& [name, library] : restored.libraries()) {
    if (absl::Status status = joined.Add(library, false); !status.ok()) return status;
  }
  return joined;
}

void PropagateLibraryChange(CommandContext& c) {
  // Such a node takes shared libraries without logging them, so its log could not replay a change of one.
  if (c.options.endpoint_only || c.options.cluster_witness) return;
  c.effect.Always();
}

void PublishLibraries(CommandContext& c, const LibrarySet& libraries) {
  c.scripts->PublishLibraries(libraries);
  PropagateLibraryChange(c);
}

}  // namespace

namespace handlers {

void FunctionDelete(CommandContext& c) {
  if (!c.scripts->RemoveLibrary(c.word(2))) return c.reply.Error("ERR Library not found");
  if (!NORN_PLANTED("function-delete")) PropagateLibraryChange(c);
  c.reply.Ok();
}

void FunctionDump(CommandContext& c) {
  std::vector<std::string_view> codes;
  uint64_t bytes = 0;
  for (const auto& [name, library] : c.scripts->libraries().libraries()) {
    codes.push_back(library->code);
    bytes += library->code.size();
  }
  // The payload's buffer doubles as it grows, and the reply is a copy of it.
  if (!c.memory.Take(3 * bytes)) return c.reply.Error(c.memory.error());
  ByteBuffer payload;
  persist::AppendFunctionPayload(codes, persist::RdbEncodeOptionsOf(c.options, c.moment.now_ms),
                                 payload);
  c.reply.Bulk(payload.view());
}

void FunctionFlush(CommandContext& c) {
  if (c.count() > 3) return ReplySubcommandError(c);
  if (c.count() == 3 && !WordIs(c.word(2), "sync") && !WordIs(c.word(2), "async")) {
    return c.reply.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  }
  PublishLibraries(c, LibrarySet());
  c.reply.Ok();
}

void FunctionHelp(CommandContext& c) {
  ReplyHelp(
      c, {
             "LOAD [REPLACE] <code>",
             "    Add a library, whose name is in the first line of <code>.",
             "DELETE <library>",
             "    Delete a library with its functions.",
             "LIST [LIBRARYNAME <pattern>] [WITHCODE]",
             "    Describe all libraries, or those whose names match.",
             "STATS",
             "    Describe the function that runs, and count libraries and functions.",
             "KILL",
             "    End the function that runs, unless it has written.",
             "FLUSH [ASYNC|SYNC]",
             "    Delete all libraries.",
             "DUMP",
             "    Reply all libraries in a form that RESTORE reads.",
             "RESTORE <payload> [FLUSH|APPEND|REPLACE]",
             "    Add the libraries of a payload. FLUSH: in place of all others. REPLACE: in place",
             "    of those with the same names. APPEND, the default: an error where there are any.",
         });
}

void FunctionKillRunning(CommandContext& c) { ReplyKill(c, c.scripts->KillRunning(true), true); }

void FunctionList(CommandContext& c) {
  const std::optional<ListOptions> options = ReadListOptions(c);
  if (!options) return;
  std::vector<const Library*> listed;
  for (const auto& [name, library] : c.scripts->libraries().libraries()) {
    if (!options->pattern || GlobMatch(*options->pattern, name, Case::kIgnore)) {
      listed.push_back(library.get());
    }
  }
  c.reply.Array(listed.size());
  for (const Library* library : listed) ReplyLibrary(c.reply, *library, options->with_code);
}

void FunctionLoad(CommandContext& c) {
  bool replace = false;
  for (size_t i = 2; i + 1 < c.count(); ++i) {
    if (!WordIs(c.word(i), "replace")) {
      return c.reply.Error(fmt::format("ERR Unknown option given: {}", UpToNul(c.word(i))));
    }
    replace = true;
  }
  if (!c.memory.Take(BytesToCompile(c.word(c.count() - 1)))) return c.reply.Error(c.memory.error());
  const absl::StatusOr<LibraryPtr> library = c.scripts->AddLibrary(c.word(c.count() - 1), replace);
  if (!library.ok()) return ReplyFailure(c, "ERR ", library.status());
  PropagateLibraryChange(c);
  c.reply.Bulk((*library)->name);
}

void FunctionRestore(CommandContext& c) {
  if (c.count() > 4) return ReplySubcommandError(c);
  const std::optional<RestorePolicy> policy = ReadRestorePolicy(c);
  if (!policy) return;
  const bool relaxed = c.options.rdb_version_check == config::RdbVersionCheck::kRelaxed;
  if (!persist::DumpPayloadIsWhole(c.word(2), relaxed)) {
    return c.reply.Error("ERR DUMP payload version or checksum are wrong");
  }
  if (!c.memory.Take(BytesToCompile(c.word(2)))) return c.reply.Error(c.memory.error());
  const absl::StatusOr<LibrarySet> libraries = RestoredLibraries(c, c.word(2), *policy);
  if (!libraries.ok()) return ReplyFailure(c, "ERR ", libraries.status());
  PublishLibraries(c, *libraries);
  c.reply.Ok();
}

void FunctionStats(CommandContext& c) {
  const std::optional<RunningScript> running = c.scripts->FindRunning();
  if (running && !running->is_function) return c.reply.Error(kBusyWithScript);
  c.reply.Map(2);
  c.reply.Bulk("running_script");
  if (!running) {
    c.reply.Null();
  } else {
    c.reply.Map(3);
    c.reply.Bulk("name");
    c.reply.Bulk(running->name);
    c.reply.Bulk("command");
    c.reply.Array(running->command.size());
    for (const std::string& word : running->command) c.reply.Bulk(word);
    c.reply.Bulk("duration_ms");
    c.reply.Integer(running->took_ms);
  }
  c.reply.Bulk("engines");
  c.reply.Map(1);
  c.reply.Bulk(kEngine);
  c.reply.Map(2);
  c.reply.Bulk("libraries_count");
  c.reply.Integer(static_cast<int64_t>(c.scripts->libraries().libraries().size()));
  c.reply.Bulk("functions_count");
  c.reply.Integer(static_cast<int64_t>(c.scripts->libraries().function_count()));
}

}  // namespace handlers
}  // namespace norn
