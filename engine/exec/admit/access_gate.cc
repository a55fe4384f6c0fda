#include "engine/exec/admit/access_gate.h"

#include <fmt/format.h>

#include <optional>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/command/access.h"
#include "engine/command/access_control.h"

namespace norn {
namespace {

// Returns the database in which a command that is queued now will run: that of the last queued
// SELECT.
uint32_t DbOf(const Session& session) {
  const std::vector<QueuedCommand>& queue = session.transaction.queue;
  for (auto queued = queue.rbegin(); queued != queue.rend(); ++queued) {
    if (!queued->spec->Has(kSelectsDb)) continue;
    const std::optional<int64_t> db = ParseInt64(queued->words[1]);
    if (db && *db >= 0 && *db <= INT32_MAX) return static_cast<uint32_t>(*db);
  }
  return session.db.value;
}

CommandLineOf LineOf(const CommandRef& command, const Session& session,
                     const ExecutorState& state) {
  // The conditions of EXEC are checked before the queue runs.
  const bool asks = !session.transaction.queue.empty() && !command.spec->Has(kRunsMulti) &&
                    session.user->asks_databases();
  return {*command.spec, command.Words(), asks ? DbOf(session) : session.db.value,
          static_cast<uint32_t>(state.options().databases)};
}

std::string_view ReasonInExec(acl::Denial denial) {
  switch (denial) {
    case acl::Denial::kCommand:
      return "no permission to execute the command or subcommand";
    case acl::Denial::kKey:
      return "no permission to touch the specified keys";
    case acl::Denial::kChannel:
      return "no permission to access one of the channels used as arguments";
    default:
      return "no permission";
  }
}

void Note(const CommandLineOf& line, acl::Verdict verdict, acl::DenialContext context,
          const Session& session, ExecutorState& state) {
  state.node.access().NoteDenial(
      session, line.spec,
      {verdict.denial, context, DeniedObject(line, verdict), session.user->name()});
}

}  // namespace

bool MayRun(const CommandRef& command, const Session& session, const ExecutorState& state) {
  return session.unrestricted || AllowedAtOnce(*session.user, *command.spec, command.Words()) ||
         CheckAccess(*session.user, LineOf(command, session, state)).allowed();
}

std::string AccessText(const CommandRef& command, const Session& session, ExecutorState& state) {
  if (session.unrestricted) return {};
  const CommandLineOf line = LineOf(command, session, state);
  const acl::Verdict verdict = CheckAccess(*session.user, line);
  if (verdict.allowed()) return {};
  Note(line, verdict,
       session.transaction.open ? acl::DenialContext::kMulti : acl::DenialContext::kTopLevel,
       session, state);
  return "NOPERM " + DenialText(*session.user, line, verdict);
}

std::string LateAccessText(const CommandRef& command, const Session& session,
                           ExecutorState& state) {
  if (!session.authenticated && !command.spec->Has(kNoAuth))
    return "NOAUTH Authentication required.";
  if (!session.executing) return AccessText(command, session, state);
  const CommandLineOf line = LineOf(command, session, state);
  const acl::Verdict verdict = CheckAccess(*session.user, line);
  if (verdict.allowed()) return {};
  Note(line, verdict, acl::DenialContext::kMulti, session, state);
  return fmt::format(
      "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC "
      "call. This command is no longer allowed for the following reason: {}",
      ReasonInExec(verdict.denial));
}

std::string ScriptAccessText(CommandRef* command, const Session& session, ExecutorState& state) {
  command->rights = session.rights;
  if (NORN_PLANTED("script-rights")) return {};
  if (session.unrestricted || AllowedAtOnce(*session.user, *command->spec, command->Words())) {
    return {};
  }
  const CommandLineOf line = LineOf(*command, session, state);
  const acl::Verdict verdict = CheckAccess(*session.user, line);
  if (verdict.allowed()) return {};
  Note(line, verdict, acl::DenialContext::kScript, session, state);
  return "ERR ACL failure in script: " + DenialText(*session.user, line, verdict);
}

}  // namespace norn
