#include "engine/exec/admit/gates.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/text.h"
#include "engine/command/errors.h"
#include "engine/command/replies.h"
#include "engine/families/scripting/script_errors.h"

namespace norn {
namespace {

constexpr size_t kShownBytesMax = 128;

std::string WithoutLineBreaks(std::string text) {
  std::replace(text.begin(), text.end(), '\r', ' ');
  std::replace(text.begin(), text.end(), '\n', ' ');
  return text;
}

// Tells whether the session may use a protected command.
bool Allowed(config::ProtectedAction action, const Session& session) {
  return action == config::ProtectedAction::kYes ||
         (action == config::ProtectedAction::kLocal && session.is_local());
}

std::string WriteText(const NodeCondition& condition) {
  if (condition.disk_broken) {
    return "MISCONF norn is configured to save RDB snapshots, but it's currently unable to persist "
           "to "
           "disk. Commands that may modify the data set are disabled, because this instance is "
           "configured to report errors during writes if RDB snapshotting fails "
           "(stop-writes-on-bgsave-error option). Please check the norn logs for details about the "
           "RDB error.";
  }
  if (condition.log_broken) return "MISCONF Errors writing to the AOF file: see the log";
  if (condition.few_replicas) return "NOREPLICAS Not enough good replicas to write.";
  if (condition.replica && condition.replica_read_only) return std::string(kReadOnlyReplica);
  return {};
}

}  // namespace

std::string UnknownCommandText(std::span<const std::string_view> words, bool unknown_subcommand) {
  if (unknown_subcommand) {
    const std::string command = Upper(UpToNul(words[0]));
    return WithoutLineBreaks(fmt::format("ERR unknown subcommand '{}'. Try {} HELP.",
                                         UpToNul(words[1]).substr(0, kShownBytesMax), command));
  }
  std::string shown;
  for (size_t i = 1; i < words.size() && shown.size() < kShownBytesMax; ++i) {
    shown += fmt::format("'{}' ", UpToNul(words[i]).substr(0, kShownBytesMax - shown.size()));
  }
  return WithoutLineBreaks(fmt::format("ERR unknown command '{}', with args beginning with: {}",
                                       UpToNul(words[0]).substr(0, kShownBytesMax), shown));
}

bool IsHttp(std::string_view name) { return WordIs(name, "post") || WordIs(name, "host:"); }

std::string RefusalText(const CommandSpec& spec, std::span<const std::string_view> words,
                        const Session& session, const ExecutorState& state) {
  if (!session.authenticated && !spec.Has(kNoAuth)) return std::string(kNotLoggedIn);
  const int count = static_cast<int>(words.size());
  if ((spec.arity > 0 && spec.arity != count) || count < -spec.arity) {
    return fmt::format("ERR wrong number of arguments for '{}' command", spec.full_name);
  }
  if (spec.Has(kProtected) && !Allowed(state.options().enable_debug_command, session)) {
    return "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", "
           "you can run it from a local connection, otherwise you need to set this option in the "
           "configuration file, and then restart the server.";
  }
  if (session.transaction.open && spec.Has(kNoMulti)) return NotInTransaction(spec);
  return {};
}

std::string NotInTransaction(const CommandSpec& spec) {
  return fmt::format("ERR Command '{}' not allowed inside a transaction", spec.full_name);
}

std::string_view BusyText(BusyWith with) {
  return with == BusyWith::kScript ? kBusyWithScript : kBusyWithFunction;
}

std::string SubscriberText(const CommandSpec& spec, const Session& session) {
  if (!session.in_subscriber_mode()) return {};
  if (spec.ChangesSubscriptions() || spec.Has(kEverywhere)) return {};
  return fmt::format(
      "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
      "allowed in this context",
      spec.full_name);
}

uint64_t FlagsWithQueue(const CommandSpec& spec, const Session& session) {
  uint64_t flags = spec.flags;
  if (!spec.Has(kRunsMulti)) return flags;
  for (const QueuedCommand& queued : session.transaction.queue) flags |= queued.spec->flags;
  return flags;
}

namespace {

bool AllQueuedHave(CommandFlag flag, const CommandSpec& spec, const Session& session) {
  if (!spec.Has(kRunsMulti)) return true;
  const std::vector<QueuedCommand>& queue = session.transaction.queue;
  return std::all_of(queue.begin(), queue.end(),
                     [&](const QueuedCommand& queued) { return queued.spec->Has(flag); });
}

}  // namespace

std::string RedirectToPrimaryText(const CommandSpec& spec, const Session& session,
                                  const NodeCondition& condition) {
  if (!session.follows_redirects || session.from_primary || condition.primary.empty()) return {};
  const uint64_t flags = FlagsWithQueue(spec, session);
  const bool sent_on = (flags & kWrite) != 0 || ((flags & kReadonly) != 0 && !session.readonly);
  return sent_on ? fmt::format("REDIRECT {}", condition.primary) : std::string();
}

std::string ConditionText(const CommandSpec& spec, const Session& session,
                          const NodeCondition& condition) {
  if (condition.usual() || session.from_primary) return {};
  std::string redirect = RedirectToPrimaryText(spec, session, condition);
  if (!redirect.empty()) return redirect;
  if ((FlagsWithQueue(spec, session) & kWrite) != 0) {
    // Valkey: a replica answers for its own state only; its primary decides about disks and
    // replicas.
    NodeCondition asked = condition;
    if (condition.replica) asked.disk_broken = asked.log_broken = asked.few_replicas = false;
    std::string text = WriteText(asked);
    if (!text.empty()) return text;
  }
  if (condition.stale && (!spec.Has(kStale) || !AllQueuedHave(kStale, spec, session))) {
    if (condition.data_dropped) return std::string(kStillLoading);
    return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
  }
  if (condition.loading && !spec.Has(kLoading)) {
    return std::string(kStillLoading);
  }
  return {};
}

std::string HealthText(const CommandSpec& spec, const Session& session,
                       const ExecutorState& state) {
  const bool broken = state.condition.disk_broken || state.condition.log_broken;
  if (!broken || state.cluster_mode || session.from_primary || !spec.Has(kHealthCheck)) return {};
  return WriteText(
      {.disk_broken = state.condition.disk_broken, .log_broken = state.condition.log_broken});
}

bool HeldByPause(uint64_t flags, PauseMode mode) {
  if (mode == PauseMode::kNone) return false;
  if (mode == PauseMode::kAll) return true;
  return (flags & (kWrite | kMayReplicate)) != 0;
}

}  // namespace norn
