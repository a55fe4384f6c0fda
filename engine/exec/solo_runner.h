#pragma once
// SoloRunner: runs one command that needs locks, outside of a wave. Unlike a wave (wave.h), it may
// park: it finds the locks that the command needs, waits for them, and starts the command again if
// that needs other locks or more memory.
//
// The gate has admitted the command. Each public function that runs it starts and ends without
// locks, and may park.

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "engine/exec/admit/command_gate.h"
#include "engine/exec/admit/command_ref.h"
#include "engine/exec/admit/command_service.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/run/runner.h"

namespace norn {

class BlockedCommand;
class CommandGroup;
class ScriptCall;

class SoloRunner {
 public:
  // All three arguments belong to the current thread, and outlive the SoloRunner.
  SoloRunner(ExecutorState& state, Runner& runner, CommandGate& gate)
      : state_(state), runner_(runner), gate_(gate) {}

  // Required before the first command of a pipeline.
  void set_sink(ReplySink* sink) { sink_ = sink; }

  // Notes that the next reply begins at the end of `replies`. Required before RunInSteps and
  // RunScript.
  void BeginReply(const ByteBuffer& replies) {
    reply_begin_ = replies.size();
    script_fenced_ = false;
  }
  // Returns where the running command's reply begins. That moves when earlier replies are sent
  // during a wait.
  size_t reply_begin() const { return reply_begin_; }
  // Tells whether the last reply is the fence's error to a script, which depends on no data.
  bool script_fenced() const { return script_fenced_; }

  // Runs a command under the locks of its partitions. A command that blocks may be suspended in the
  // sink.
  void RunWithLocks(CommandRef command, Session& session, ReplyWriter& reply);
  // Runs a command for the last time, with all partitions that it may need. MONITOR has shown it
  // already, and it may not block.
  void RunAgain(CommandRef command, Session& session, ReplyWriter& reply);
  // Runs a read that releases its locks now and then (long_read.h). Requires HasPauses.
  void RunLongRead(CommandRef command, RunOptions options, Session& session, ReplyWriter& reply);
  // Runs a command that takes its locks itself. A search that lacked memory because of other
  // requests waits for the MemoryTurn and runs again.
  void RunWithOwnLocks(const CommandRef& command, Session& session, ReplyWriter& reply);
  // Runs a read that may continue in further steps, each under the lock of one partition.
  void RunInSteps(CommandRef command, Session& session, ReplyWriter& reply);
  // Runs EVAL or FCALL. `behind` is the rest of its pipeline, for prefetching.
  void RunScript(CommandRef command, std::span<const RawCommand> behind, Session& session,
                 ReplyWriter& reply);
  // Waits for the end of a blocked command, and replies.
  void AwaitBlocked(BlockedCommand& blocked, Session& session, ReplyWriter& reply);

 private:
  // Calls CommandGate::Lock, and replies a refusal. Returns whether the command may run.
  bool Lock(CommandRef& command, const std::vector<uint32_t>& partitions, LockSet& locks,
            Session& session, ReplyWriter& reply);
  // Takes the locks, runs the command, and blocks if the handler asks to.
  void RunOnPartitions(CommandRef command, const std::vector<uint32_t>& partitions, NextStep* next,
                       Session& session, ReplyWriter& reply);
  // Runs a command that has CommandSpec::few_partitions. Returns false for any other command.
  bool RunOnFewPartitions(CommandRef command, Session& session, ReplyWriter& reply);
  // Brings the summary up to date, and leaves `locks` holding the summary's guard. Returns as Lock
  // does.
  bool RefreshSummary(CommandRef& command, bool key_counts_only, LockSet& locks, Session& session,
                      ReplyWriter& reply);
  // Advances a SCAN that is at the start of a partition to the next one that may have keys.
  // Requires that no lock is held. Never parks.
  void SkipEmptyPartitions(DbIndex db, NextStep& next);
  bool DebugScript(ScriptCall& call, CommandGroup& group, Session& session, ReplyWriter& reply);
  // Enters the queues of the keys and releases `locks`. Then suspends the command, or parks until
  // its wait has ended and replies.
  void AwaitKeys(const CommandRef& command, KeyWait wait, LockSet& locks, Session& session,
                 ReplyWriter& reply);
  void ReplyToBlocked(const BlockedCommand& blocked, Session& session, ReplyWriter& reply);
  // Offers the sink the error with which the wait has ended, and returns whether the sink took the
  // command back.
  bool GivesBackBlocked(const BlockedCommand& blocked);

  ExecutorState& state_;
  Runner& runner_;
  CommandGate& gate_;
  ReplySink* sink_ = nullptr;
  size_t reply_begin_ = 0;
  bool script_fenced_ = false;
};

}  // namespace norn
