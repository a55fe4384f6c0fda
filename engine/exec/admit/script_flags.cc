#include "engine/exec/admit/script_flags.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace norn {

uint64_t RowFlags(uint64_t flags, const ScriptFlags& declared) {
  flags &= ~uint64_t{kStale | kMayReplicate | kReadonly};
  if (!declared.no_writes) flags |= kWrite;
  if (!declared.no_writes && !declared.allow_oom) flags |= kDenyOom;
  if (declared.allow_stale) flags |= kStale;
  return flags;
}

uint64_t FlagsOfScript(const CommandRef& command, const ExecutorState& state) {
  const CommandSpec& spec = *command.spec;
  if (spec.Has(kCallsFunction)) {
    const LibrarySet::Found found = state.scripts->libraries().FindFunction(command.words[1]);
    return found.function == nullptr ? spec.flags : RowFlags(spec.flags, found.function->flags);
  }
  ScriptPtr script;
  if (spec.Has(kNamesScript)) {
    script = state.scripts->FindScript(command.words[1]);
  } else if (absl::StatusOr<ScriptPtr> parsed = ParseScript(command.words[1]); parsed.ok()) {
    script = *std::move(parsed);
  }
  const bool declares = script != nullptr && script->declares_flags;
  return declares ? RowFlags(spec.flags, script->flags) : spec.flags;
}

static uint64_t FlagsOfQueued(const QueuedCommand& queued, const ExecutorState& state) {
  if (queued.spec->placement != Placement::kScript) return queued.spec->flags;
  const std::string_view words[] = {queued.words[0], queued.words[1]};
  return FlagsOfScript({.spec = queued.spec, .words = words, .word_count = 2}, state);
}

uint64_t FlagsWithScripts(const CommandRef& command, const Session& session,
                          const ExecutorState& state) {
  if (command.spec->placement == Placement::kScript) return FlagsOfScript(command, state);
  uint64_t flags = command.spec->flags;
  if (!command.spec->Has(kRunsMulti)) return flags;
  for (const QueuedCommand& queued : session.transaction.queue) {
    flags |= FlagsOfQueued(queued, state);
  }
  return flags;
}

bool QueuesWritingScript(const Session& session, const ExecutorState& state) {
  return std::ranges::any_of(session.transaction.queue, [&](const QueuedCommand& queued) {
    if (queued.spec->placement != Placement::kScript || queued.spec->Has(kReadonly)) return false;
    return (FlagsOfQueued(queued, state) & (kWrite | kMayReplicate)) != 0;
  });
}

}  // namespace norn
