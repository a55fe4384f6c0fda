#pragma once
// Runs one command on shards by itself. Unlike a wave (wave.h), it may wait: it finds the tokens that the command needs, parks until it
// has them, and starts the command again where that needs other tokens or more memory.
//
// The command has passed CommandGate::Prepare. Each function that runs it requires no token, parks, and holds none when it returns.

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
  // All three outlive it, and belong to the current executor.
  SoloRunner(ExecutorState& state, Runner& runner, CommandGate& gate)
      : state_(state), runner_(runner), gate_(gate) {}

  // Required before the first command of a pipeline.
  void set_sink(ReplySink* sink) { sink_ = sink; }

  // Notes that the next reply begins at the end of `replies`. Required before RunInSteps and RunScript.
  void BeginReply(const ByteBuffer& replies) {
    reply_begin_ = replies.size();
    script_fenced_ = false;
  }
  // Returns where that reply begins now. It moves when the replies before it are sent during a wait.
  size_t reply_begin() const { return reply_begin_; }
  // Tells whether that reply is the fence's error to a script, which depends on no data.
  bool script_fenced() const { return script_fenced_; }

  // Runs a command under the tokens of its shards. One that waits for keys may be suspended in the sink.
  void RunWithLocks(CommandRef command, Session& session, ReplyWriter& reply);
  // Runs a command for the last time, with all shards that it may need. MONITOR has shown it already, and it may not wait.
  void RunAgain(CommandRef command, Session& session, ReplyWriter& reply);
  // Runs a read that gives its tokens back now and then (long_read.h). Requires HasPauses.
  void RunLongRead(CommandRef command, RunOptions options, Session& session, ReplyWriter& reply);
  // Runs a command that takes its tokens itself. A search that lacked memory because of others runs again, in turn.
  void RunWithOwnLocks(const CommandRef& command, Session& session, ReplyWriter& reply);
  // A read that may go on in further steps, each under the token of one shard.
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
  // Takes the tokens, and waits for keys if the command asks to.
  void RunOnPartitions(CommandRef command, const std::vector<uint32_t>& partitions, NextStep* next,
                       Session& session, ReplyWriter& reply);
  // Runs a command of Placement::kAllShards that needs only some shards (few_shards.h). False: it is no such command.
  bool RunOnFewPartitions(CommandRef command, Session& session, ReplyWriter& reply);
  // Brings the summary up to date, and leaves `locks` with its guard. Returns as CommandGate::TakeLocks does.
  bool RefreshSummary(CommandRef& command, bool key_counts_only, LockSet& locks, Session& session,
                      ReplyWriter& reply);
  // Moves a SCAN that is at the start of a shard on to one that may have keys. Requires no token. Never parks.
  void SkipEmptyPartitions(DbIndex db, NextStep& next);
  bool DebugScript(ScriptCall& call, CommandGroup& group, Session& session, ReplyWriter& reply);
  // Parks until the wait that it asked for has ended, and replies; or suspends the command. Requires the tokens, and gives them back.
  void AwaitKeys(const CommandRef& command, KeyWait wait, LockSet& locks, Session& session,
                 ReplyWriter& reply);
  void ReplyToBlocked(const BlockedCommand& blocked, Session& session, ReplyWriter& reply);
  // Returns true if the sink takes the command back in place of the way in which its wait has ended.
  bool GivesBackBlocked(const BlockedCommand& blocked);

  ExecutorState& state_;
  Runner& runner_;
  CommandGate& gate_;
  ReplySink* sink_ = nullptr;
  size_t reply_begin_ = 0;
  bool script_fenced_ = false;
};

}  // namespace norn
