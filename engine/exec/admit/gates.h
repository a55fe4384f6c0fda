#pragma once
// The checks between parsing and a handler that need no key: does the command exist, is it complete, may this client run
// it now. Error texts are Valkey's.

#include <span>
#include <string>
#include <string_view>

#include "engine/command/node_control.h"
#include "engine/command/table.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/partition_lock.h"
#include "engine/session/session.h"

namespace norn {

// Comes before every other refusal, so that a stranger does not learn which commands there are.
inline constexpr std::string_view kNotLoggedIn = "NOAUTH Authentication required.";

inline constexpr std::string_view kReadOnlyReplica =
    "READONLY You can't write against a read only replica.";

// The text for a command that the table does not know. `container` is set when only the subcommand is unknown.
std::string UnknownCommandText(std::span<const std::string_view> words, bool unknown_subcommand);

// Whether a command's name is what browsers send: a web page may have its reader's browser post to a port of that machine, and the
// lines of the body would be commands. Such a client is closed before it gets there.
bool IsHttp(std::string_view name);

// The glance that nearly every command passes: true means that RefusalText would be empty for a client that is logged in.
inline bool PassesGates(const CommandSpec& spec, uint32_t word_count, const Session& session) {
  const int count = static_cast<int>(word_count);
  const bool complete = spec.arity >= 0 ? count == spec.arity : count >= -spec.arity;
  const bool plain =
      !spec.Has(kProtected) && !session.transaction.open && !session.in_subscriber_mode();
  return complete && plain;
}

// Arity, then protected commands, authentication, commands that transactions do not take. Empty: pass. Only the refused path
// allocates. In cluster mode RedirectBeforeLocks comes next, then ConditionText.
std::string RefusalText(const CommandSpec& spec, std::span<const std::string_view> words,
                        const Session& session, const ExecutorState& state);

// Whether a client that listens to channels in RESP2 may say this. Empty: pass. Asked after the redirections.
std::string SubscriberText(const CommandSpec& spec, const Session& session);

// The error of a command that MULTI does not queue.
std::string NotInTransaction(const CommandSpec& spec);

// For a command whose partitions are held by a script that takes too long. Requires: busy.
std::string_view BusyText(BusyWith with);

// REDIRECT, where a replica is asked by a client that can be sent to its primary. Empty: it is answered here. Not for clusters.
std::string RedirectToPrimaryText(const CommandSpec& spec, const Session& session,
                                  const NodeCondition& condition);

// Whether what the node is in (broken disk, replica, loading) refuses this command to this client; asked again once its locks are held, because a role may have
// changed while it waited for them. Empty: pass.
std::string ConditionText(const CommandSpec& spec, const Session& session,
                          const NodeCondition& condition);

// MISCONF to PING, so that health checks notice when data does not reach the disk. Not in a cluster: replicas up to norn 0.2.0 begin their
// link with PING, and would lose the primary whose disk fails. Empty: pass.
std::string HealthText(const CommandSpec& spec, const Session& session, const ExecutorState& state);

// The flags of a command, and for EXEC of all that wait for it.
uint64_t FlagsWithQueue(const CommandSpec& spec, const Session& session);

// Whether CLIENT PAUSE holds back what has these flags (FlagsWithQueue).
bool HeldByPause(uint64_t flags, PauseMode mode);

}  // namespace norn
