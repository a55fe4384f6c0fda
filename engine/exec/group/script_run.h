#pragma once
// EVAL, EVALSHA, FCALL and their read-only forms: Lua over the shards.
//
// A script starts under the tokens of the shards of its declared keys, so that scripts on other shards run at the same time, each on
// the executor that read it. Many scripts touch keys that they did not declare, and Valkey lets them. Such a script holds the script
// lock (script_lock.h), takes further tokens as its commands need them, and keeps all until it ends. So it is atomic, and commands on
// other shards go on. A command on the whole keyspace takes every token.
//
//   R1  A script writes only if it can get any token that it may need: it holds the script lock or every token, or its text proves
//       that it names no key but declared ones (script_keys.h).
//   R2  Where a command breaks R1, or needs a shard that it cannot get, nothing has been written: the run is dropped, nobody saw any
//       of it, and it begins again under the script lock. The executor remembers that of the script.
//
// A function has state that outlives the run (the local variables of its library), and a transaction has run other commands, so
// neither may begin twice: without that proof they take the lock at the start.
//
//   R3  What a run writes is propagated as one transaction of its effects, never as the script.
//   R4  Time stands still for a run: no key expires between two of its commands. What TIME says goes on once it is busy.
//       In a shard that the run has not taken yet, another client may find a key expired and delete it. That client comes first.
//   R5  A run that has written is done to its end, whatever happens to its node meanwhile: a disk that fails, a lease that ends, slots
//       that go. Where the node may have been replaced before that end, its client is not answered (AwaitLeaveToWrite).
//   R6  Likewise an EVAL outside a transaction begins again if its first write would change a large value that is being copied
//       (held_writes.h). It waits for that copy in between, without tokens. So does one that has lacked memory because of other
//       requests before its first write; it waits for its turn (memory/admission.h).
//
// A run yields now and then, so that clients whose keys it does not hold are served, and lets others look at those that it holds
// (PartitionLock::Visit). After busy-reply-threshold those that wait for its tokens are told BUSY (PartitionLock::MarkBusy).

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

// A command line of Placement::kScript and what it runs.
class ScriptCall {
 public:
  // Finds the script or function and checks its flags. nullopt: the error is written. Parks where a script is new.
  static std::optional<ScriptCall> Resolve(const CommandRef& command, Session& session,
                                           ExecutorState& state, Runner& runner,
                                           ReplyWriter& reply);

  // The shards whose tokens it is to begin under.
  std::vector<uint32_t> Partitions(const ExecutorState& state) const;
  // Whether it is to begin under the script lock.
  bool NeedsLock(const ExecutorState& state) const;

  // Asks the memory for its declared keys, which the script will want in a microsecond: first for where they are, a little later for
  // what is there. Requires the tokens of their shards.
  enum class Part : uint8_t { kPlaces, kEntries };
  void Prefetch(Part part, const Session& session, const ExecutorState& state) const;
  // The places for a command line that comes next and looks like a script's too. Requires every token.
  static void PrefetchNext(std::span<const std::string_view> words, const Session& session,
                           const ExecutorState& state);

  // Runs it under the tokens of `group`, which has begun, and counts it. False: it wrote neither keys nor a reply, and has to begin
  // again (R2, R6). Parks.
  bool Run(CommandGroup& group, Session& session, ExecutorState& state, Runner& runner,
           ReplyWriter& reply, DebugSession* debug = nullptr);
  // After Run and the end of its group: waits as R6 says, and then has given `locks` back. Else does nothing.
  // Returns false if the client was closed meanwhile.
  bool AwaitCopy(Session& session, LockSet& locks, ExecutorState& state);
  // After Run: its reply is the fence's error, which depends on no data.
  bool fenced() const { return fenced_; }
  // After Run: it has lacked memory that other requests held, and is to begin again in turn (memory/admission.h).
  bool needs_turn() const { return memory_retries_ > 0; }
  // Before Run: lets it wait for the turn while it runs. The caller releases the turn.
  void set_turn(MemoryTurn* turn) { turn_ = turn; }

 private:
  friend class ScriptRun;

  // Not to begin where memory is full: it declares flags, and may write.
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

// For a command that breaks R1 where nothing can begin again. No script that its text speaks for does.
inline constexpr std::string_view kStrayedText =
    "ERR Script attempted to access keys that it did not declare";

// Whether a queued command of Placement::kScript is sure to need only the shards of its declared keys.
bool QueuedScriptKeepsToKeys(const CommandRef& command, const ExecutorState& state);

}  // namespace norn
