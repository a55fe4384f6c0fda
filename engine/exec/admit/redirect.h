#pragma once
// Which node a client must go to: the gate of cluster mode, asked for every command with keys. The rules are Valkey's: all keys
// of a command (of a whole transaction for EXEC) lie in one slot; who owns that slot serves it; the owner's replicas serve reads
// of clients that said READONLY; a slot on its way to another node ("open") is served where its keys are.
//
// Asked twice. Before a command is queued or sent to its shard, so that a client in the wrong place costs no lock; and again
// under its locks, because slots and roles may have changed while it waited, and because only there it may be asked which of
// its keys exist. A write at a primary that lost its quorum is refused there too (cluster::WriteFence).
//
// An open slot has one rule: a command may take a key for absent only at the target, and only if the source has said -ASK for that key.
// So all else that it relies on must exist where it runs: the other keys of a transaction, keys that a script has not declared, and the
// other ends of compaction rules. SORT with a pattern waits for the end of the move.
//
// With cluster-single-shard there are no slot rules, and only the node's role and lease decide. Every command that uses data gets a
// slot, so that it is asked again: its key's, or 0. Clients know no redirects there. A replica serves their reads and answers
// READONLY, and a primary that cannot serve makes them wait. Only Session::routed gets the answers of any cluster.
//
// Not asked: what a primary or a log did (session.from_primary), commands without keys, nodes that are in no cluster.
//
// Runs on any executor with its own copy of the routes; never parks.

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "engine/cluster/names/redirect.h"
#include "engine/cluster/view/slot_routes.h"
#include "engine/exec/admit/command_ref.h"
#include "engine/exec/admit/refusal.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/session/session.h"

namespace norn {

// What there is to know of a command, or of all commands of a transaction, to judge it.
struct SlotQuery {
  SlotId slot;                 // of the first key
  bool several_slots = false;  // another key lies elsewhere
  bool several_keys = false;   // not all keys are the same
  bool several_dbs = false;    // needs keys of another database than the session's
  bool by_pattern = false;     // reads keys that a pattern names
  bool unasked = false;        // -ASK may have been for another key, even if it has only one
  bool write = false;          // changes keys
  bool scripted = false;       // a script that may change them
  bool channels = false;       // of shard channels, which replicas serve too
  bool keyless =
      false;  // names a slot and no key (shard channels, a cursor): nothing of it moves while the slot is open
  bool migrate = false;  // MIGRATE, which moves keys and so is served at both sides of an open slot
  bool asking = false;   // the client was sent here by -ASK
  bool readonly_client = false;
  // How many of the keys are here; unknown before the locks are held.
  struct Census {
    size_t missing = 0;
    size_t existing = 0;
  };
  std::optional<Census> census;
};

enum class SlotAnswer : uint8_t {
  kServe,
  kNeedsCensus,  // serve it or not by the keys that are here
  kMoved,
  kAsk,
  kTryAgain,
  kInDoubt,  // M1 of net/migration/key_moves.h
  kCrossSlot,
  kUnbound,
  kDown,
  kDownForWrites,
};

struct SlotVerdict {
  SlotAnswer answer = SlotAnswer::kServe;
  cluster::RouteIndex to = cluster::kNoRoute;  // of kMoved, kAsk
};

// What is served while the cluster is down, by the options of the same names.
struct WhenDown {
  bool reads = false;
  bool channels = true;
};

// The decision itself.
SlotVerdict JudgeSlot(const cluster::SlotRoutes& routes, const SlotQuery& query,
                      const WhenDown& when_down);
// Returns where the verdict sends this client. Requires kMoved or kAsk.
cluster::Redirect RedirectOf(const SlotVerdict& verdict, SlotId slot,
                             const cluster::SlotRoutes& routes, const Session& session);
// What this client is told. Requires: an answer that refuses.
Refusal RefusalOf(const SlotVerdict& verdict, SlotId slot, const cluster::SlotRoutes& routes,
                  const Session& session);

// Before the locks. Empty: go on; command.slot is then set where RedirectUnderLocks has something to ask. Requires
// state.cluster_mode.
Refusal RedirectBeforeLocks(CommandRef& command, const Session& session,
                            const ExecutorState& state);

// Returns the error with which the fence of synchronous replication refuses a command that touches data; empty: it may run.
std::string FenceText(bool write, const Session& session, const ExecutorState& state, Instant now);

// Is called, under the key's lock, for each key whose write gets -ASK.
using OnRedirectedWrite = void (*)(ExecutorState& state, DbIndex db, std::string_view key);

// Whether the keys decide, by their presence: a command that is only queued must be asked under its locks all the same.
bool HasOpenSlot(const CommandRef& command, const ExecutorState& state);
// That question. ASK makes a client repeat its whole transaction at the target, where a key that MIGRATE left in both places is
// stale. So in such a slot ASK is left to EXEC, which sees all keys. Valkey: answers ASK, and the writes to that key are lost.
Refusal RedirectOfQueued(const CommandRef& command, const Session& session, ExecutorState& state,
                         Moment moment, Instant now, OnRedirectedWrite on_ask);

// Under the locks of all keys. Empty: run it. For EXEC it looks at the queued commands.
Refusal RedirectUnderLocks(const CommandRef& command, const Session& session, ExecutorState& state,
                           Moment moment, Instant now, OnRedirectedWrite on_ask);

// The glance under locks that nearly every command passes: a stable slot of this primary, which may write.
inline bool ServesAtAGlance(const CommandRef& command, const ExecutorState& state, Instant now) {
  return !command.has_slot() ||
         (state.stable_slots.Contains(SlotId{command.slot}) && now < state.fence.until &&
          state.fence.refusal == cluster::WriteFence::Refusal::kNone);
}

// Tells whether this node was elected, and is about to take writes.
inline bool AwaitsRole(const CommandSpec& spec, const ExecutorState& state) {
  return state.cluster_mode && state.routes.is_primary && state.condition.replica &&
         !spec.Has(kReadonly) && !state.follows_outside;
}

// With cluster-single-shard: returns why this primary cannot run the command now, if its client should wait for that to end. The
// client waits for config::LongNodeTimeout, or while the lease is expected. Requires state.single_server and command.has_slot().
std::string ReasonToWait(const CommandRef& command, const Session& session,
                         const ExecutorState& state);
// Tells whether a client that has waited in vain should look for another primary.
bool MayBeReplaced(const ExecutorState& state);

// The slots that a script has been in.
struct ScriptSlots {
  bool one_only = false;  // all its keys must lie in one
  bool wrote = false;     // what it has begun is done to its end, whatever the cluster thinks since
  bool fenced = false;    // the fence refused a command before the script wrote
  absl::InlinedVector<SlotId, 2> served;
  // In an open slot, the keys that belong to this node even if they are absent: the declared ones, in the database in which the script
  // began, and those that it has found here.
  std::span<const std::string_view> declared;
  DbIndex db;
  std::set<std::pair<uint32_t, std::string>> found;
};

// The same question for a command of a script that runs under its locks, with the answers that scripts get; the fence gives
// its own error. Requires state.cluster_mode, and in an open slot the lock of the keys.
std::string RedirectInScript(const CommandRef& command, const Session& session,
                             ExecutorState& state, Moment moment, Instant now, ScriptSlots* slots);

// After a script or transaction that wrote, before its client is answered: whether its writes count. Where the leave to write ended
// meanwhile it parks until that is back, or this node leads its shard no longer (then they are undone, and it says false, as it does
// when the client leaves). Holds no lock.
bool AwaitLeaveToWrite(Session& session, ExecutorState& state);

// For a client that waits in a blocking call for keys of `slot`, after the routes changed: the error that ends its wait; empty:
// it may go on waiting.
Refusal RedirectOfBlocked(SlotId slot, bool write, const Session& session,
                          const ExecutorState& state);

}  // namespace norn
