// WAIT and WAITAOF, which Valkey counts among the generic commands.

#include <cstdint>
#include <optional>

#include "engine/command/errors.h"
#include "engine/command/node_control.h"
#include "engine/command/replication_control.h"
#include "engine/command/replies.h"
#include "engine/config/config.h"
#include "engine/families/keys/key_handlers.h"

namespace norn::handlers {
namespace {

std::optional<int64_t> TimeoutAt(CommandContext& c, size_t at) {
  const auto timeout = IntegerAt(c, at, "ERR timeout is not an integer or out of range");
  if (!timeout) return std::nullopt;
  if (*timeout >= 0 && *timeout <= INT64_MAX - c.now.unix_ms()) return timeout;
  c.reply.Error(*timeout < 0 ? "ERR timeout is negative" : "ERR timeout is out of range");
  return std::nullopt;
}

}  // namespace

void Wait(CommandContext& c) {
  ReplicationControl& replication = c.node.replication();
  if (replication.following()) {
    return c.reply.Error(
        "ERR WAIT cannot be used with replica instances. Please also note that if a replica is "
        "configured to be writable (which is not the default) writes to replicas are just local "
        "and are not propagated.");
  }
  const std::optional<int64_t> replicas = IntegerAt(c, 1);
  if (!replicas) return;
  const std::optional<int64_t> timeout = TimeoutAt(c, 2);
  if (!timeout) return;
  const AckCounts counts = replication.AwaitAcks(
      c.session, {.replicas = *replicas, .timeout_ms = *timeout, .may_wait = !c.session.executing});
  if (!counts.error.empty()) return c.reply.Error(counts.error);
  c.reply.Integer(counts.replicas);
}

void WaitAof(CommandContext& c) {
  ReplicationControl& replication = c.node.replication();
  const std::optional<int64_t> local = IntegerWithin(c, 1, 0, 1);
  if (!local) return;
  const std::optional<int64_t> replicas = IntegerAt(c, 2, kMustBePositive);
  if (!replicas) return;
  if (*replicas < 0) return c.reply.Error(kMustBePositive);
  const std::optional<int64_t> timeout = TimeoutAt(c, 3);
  if (!timeout) return;
  if (replication.following()) {
    return c.reply.Error(
        "ERR WAITAOF cannot be used with replica instances. Please also note that writes to "
        "replicas are just local and are not propagated.");
  }
  if (*local > 0 && !c.node.config().options.appendonly) {
    return c.reply.Error(kNoLogToAwait);
  }
  const AckCounts counts = replication.AwaitAcks(c.session, {.replicas = *replicas,
                                                             .local = *local,
                                                             .on_disk = true,
                                                             .timeout_ms = *timeout,
                                                             .may_wait = !c.session.executing});
  if (!counts.error.empty()) return c.reply.Error(counts.error);
  c.reply.Array(2);
  c.reply.Integer(counts.local);
  c.reply.Integer(counts.replicas);
}

}  // namespace norn::handlers
