#pragma once
// Runs a primary's commands: long runs of writes in parallel (parallel_apply.h), all others as a client's pipeline. Executor 0.

#include <optional>
#include <span>
#include <string_view>
#include "engine/exec/dispatcher.h"
#include "engine/node/apply/apply_plan.h"
#include "engine/replication/reply_errors.h"

namespace norn {

class StreamApplier final : private ReplySink {
 public:
  explicit StreamApplier(ExecutorState* const* states);

  // Forgets an open transaction.
  void ResetSession(DbIndex db);
  // Runs all of them, and returns the first write that failed. Parks. `meanwhile` is as in ReplicationHost::Apply.
  std::optional<MissedWrite> Run(std::span<const StreamCommand> commands,
                                 absl::FunctionRef<void()> meanwhile);

 private:
  // Runs the plan's commands. Returns false if they have to run in order.
  bool RunPlan(absl::FunctionRef<void()> meanwhile);
  void RunInOrder(std::span<const StreamCommand> commands);
  bool Drain() override;
  // Finds out which commands failed by what is replied so far.
  void JudgeReplies();
  // Returns the command that has caused an error in that reply, which may be EXEC's.
  size_t CauseOf(size_t reply, const ReplyError& error) const;
  void NoteFailure(std::span<const std::string_view> args, std::string_view error);

  ExecutorState* const* states_;
  Session session_;
  Dispatcher dispatcher_;
  ApplyPlan plan_;
  ByteBuffer replies_;
  std::span<const StreamCommand> running_;
  size_t answered_ = 0;  // of them
  std::optional<MissedWrite> missed_;
  bool error_told_ = false;
};

}  // namespace norn
