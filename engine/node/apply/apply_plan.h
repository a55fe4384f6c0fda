#pragma once
// Splits a run of a primary's commands into parts that share no shard, so that threads can apply them side by side.
//
// A run has writes to keys, SELECT, and whole transactions of those. The commands of a transaction may go to different parts, since the
// whole run is applied as one transaction. A command on several shards puts them into one part. Touches no keyspace, and never parks.

#include <span>
#include <string_view>
#include <vector>
#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/replication/host.h"

namespace norn {

class ApplyPlan {
 public:
  struct Step {
    CommandRef command;
    DbIndex db;
    bool has_one_shard = true;
  };
  using Part = std::vector<uint32_t>;  // indexes of steps, ascending

  explicit ApplyPlan(const ExecutorState& state) : state_(state) {}

  // Reads the longest run at the start of `commands`, and returns its length. Requires: `session` has no open transaction.
  size_t Read(std::span<const StreamCommand> commands, const Session& session);
  // Returns the number of commands up to the next place at which a run may begin. At least 1.
  static size_t SkipUnit(std::span<const StreamCommand> commands, bool in_transaction);

  // ---- of the last run ----
  std::span<const Step> steps() const { return steps_; }
  // MULTI, EXEC and SELECT, which need no step.
  std::span<const CommandSpec* const> markers() const { return markers_; }
  size_t bytes() const { return bytes_; }
  DbIndex last_db() const { return last_db_; }
  // Returns `count` parts, some of which may be empty, and sets `*shards` to all that they touch.
  std::vector<Part> Split(size_t count, std::vector<uint32_t>* shards) const;

 private:
  bool IsPlainWrite(const CommandSpec& spec, std::span<const std::string_view> args) const;

  const ExecutorState& state_;
  std::vector<Step> steps_;
  std::vector<const CommandSpec*> markers_;
  size_t bytes_ = 0;
  DbIndex last_db_;
};

}  // namespace norn
