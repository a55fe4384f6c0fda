#pragma once
// Runs the Lua of EVAL, EVALSHA, FCALL and their read-only forms.
//
// A script starts under the locks of its declared keys, so scripts on other partitions run in
// parallel, each on its client's thread. Many scripts also touch undeclared keys, which Valkey
// allows. Such a script holds the script lock (script_lock.h), takes further locks as its commands
// need them, and keeps all of them until it ends. So it is atomic, while commands on other
// partitions continue.
//
//   R1  A script writes only if it can get every lock that it may need: it holds the script lock or
//       every lock, or its text proves that it names only declared keys (script_keys.h).
//   R2  If a command would break R1, or needs a lock that the script cannot get, the script has not
//       written yet. It is dropped unseen, and starts again under the script lock. The thread
//       remembers that the script needs that lock.
//   R3  A script's effects are propagated as one transaction. The script itself is never
//       propagated.
//   R4  No key expires between two commands of a script. The reply of TIME advances only once the
//       script is busy. Another client may delete an expired key in a partition that the script has
//       not locked yet; that client is then ordered before the script.
//   R5  A script that has written runs to its end, even if the disk fails, the lease ends or slots
//       move. If the node may have been replaced meanwhile, the client gets no reply
//       (AwaitLeaveToWrite).
//   R6  An EVAL outside of a transaction also starts again if its first write would change a held
//       value (held_writes.h), or if other requests held the memory that it lacked before that
//       write (memory/admission.h). It waits in between, without locks.
//
// A function has state that outlives a call, and a transaction has run other commands, so neither
// may start twice. Without the proof of R1, they take the script lock at the start.
//
// A script yields now and then, so that its thread serves other clients, and lets visitors look at
// its partitions (PartitionLock::Visit). After busy-reply-threshold, the commands that wait for its
// locks get BUSY (PartitionLock::MarkBusy).

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/admit/held_writes.h"
#include "engine/exec/group/command_group.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/script_home.h"
#include "engine/exec/run/runner.h"

namespace norn {

class DebugSession;

// A command of Placement::kScript, with the script or function that it runs.
class ScriptCall {
 public:
  // Finds the script or function, and checks its flags. Returns nullopt after replying an error.
  // Parks if the script is new.
  static std::optional<ScriptCall> Resolve(const CommandRef& command, Session& session,
                                           ExecutorState& state, Runner& runner,
                                           ReplyWriter& reply);

  // Returns the partitions to lock before the script starts.
  std::vector<uint32_t> Partitions(const ExecutorState& state) const;
  // Tells whether the script must start under the script lock.
  bool NeedsLock(const ExecutorState& state) const;

  // Prefetches the declared keys: first their buckets (kPlaces), and a little later their entries.
  // Requires their locks.
  enum class Part : uint8_t { kPlaces, kEntries };
  void Prefetch(Part part, const Session& session, const ExecutorState& state) const;
  // Prefetches the buckets for the pipeline's next command, if that looks like a script too.
  // Requires every lock.
  static void PrefetchNext(std::span<const std::string_view> words, const Session& session,
                           const ExecutorState& state);

  // Runs and counts the script. Requires that `group` has begun. Returns false if the script has
  // written neither keys nor a reply, and must start again (R2, R6). Parks.
  bool Run(CommandGroup& group, Session& session, ExecutorState& state, Runner& runner,
           ReplyWriter& reply, DebugSession* debug = nullptr);
  // Follows Run and the end of the group. If the script met a held value (R6), releases `locks` and
  // waits for it. Returns false if the client was closed meanwhile.
  bool AwaitCopy(Session& session, LockSet& locks, ExecutorState& state);
  // After Run: tells whether the reply is the fence's error, which depends on no data.
  bool fenced() const { return fenced_; }
  // After Run: tells whether the script lacked memory that other requests held, and must wait for
  // the MemoryTurn.
  bool needs_turn() const { return memory_retries_ > 0; }
  // Before Run: lets the script wait for this turn while it runs. The caller releases the turn.
  void set_turn(MemoryTurn* turn) { turn_ = turn; }

 private:
  friend class ScriptRun;

  // Tells whether the script must not start while memory is full: it declares flags, and may write.
  bool NeedsRoom() const { return declares_flags_ && !flags_.no_writes && !flags_.allow_oom; }

  CommandRef command_;
  ScriptPtr script_;
  LibrarySet::Found function_;
  ScriptFlags flags_;
  AwaitedValue awaited_;
  MemoryTurn* turn_ = nullptr;
  bool needs_lock_ = false;  // R2
  bool fenced_ = false;
  uint8_t memory_retries_ = 0;
  bool declares_flags_ = false;
  bool read_only_ = false;
  size_t key_count_ = 0;
};

// The error for a command that breaks R1 in a script that cannot start again. It would take a
// mistake in the proof of script_keys.h.
inline constexpr std::string_view kStrayedText =
    "ERR Script attempted to access keys that it did not declare";

// Tells whether a queued command of Placement::kScript is proven to need only the partitions of its
// declared keys.
bool QueuedScriptKeepsToKeys(const CommandRef& command, const ExecutorState& state);

}  // namespace norn
