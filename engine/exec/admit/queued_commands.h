#pragma once
// Lists what a command will run: the command itself, or for EXEC the queue of its transaction.

#include <span>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/base/number.h"
#include "engine/exec/admit/command_ref.h"

namespace norn {

// Returns false to end the listing.
using VisitCommand =
    absl::FunctionRef<bool(const CommandSpec&, std::span<const std::string_view> args, DbIndex)>;

// Calls `visit` with each command, and with the database in which it will run.
inline void ForEachCommandOf(const CommandRef& command, const Session& session, uint32_t databases,
                             VisitCommand visit) {
  DbIndex db = session.db;
  if (!command.spec->Has(kRunsMulti)) {
    visit(*command.spec, command.Words(), db);
    return;
  }
  for (const QueuedCommand& queued : session.transaction.queue) {
    const std::vector<std::string_view> args(queued.words.begin(), queued.words.end());
    if (queued.spec->Has(kSelectsDb)) {
      const uint64_t index = ParseUint64(args[1]).value_or(databases);
      if (index < databases) db = DbIndex{static_cast<uint32_t>(index)};
    }
    if (!visit(*queued.spec, args, db)) return;
  }
}

}  // namespace norn
