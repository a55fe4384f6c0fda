#pragma once
// ShardWorld: plays a sequence of faults on a ShardModel, ends them, and waits for the shard to recover.
//
// The same configuration and steps give the same run.

#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "scenarios/tools/exhaustive/fault_sequence.h"
#include "scenarios/tools/exhaustive/shard_model.h"

namespace norn::scenarios::exhaustive {

class ShardWorld {
 public:
  using LogSink = ShardModel::LogSink;

  // Forms the shard. `log` gets the lines of the members and the model from then on.
  explicit ShardWorld(const ShardConfig& config, LogSink log = {})
      : model_(config, std::move(log)) {}

  // Returns the faults that can happen now, without waits.
  std::vector<FaultStep> PossibleFaults() const;
  // Injects the fault and waits. Returns false if the fault cannot happen now.
  bool Play(const FaultStep& step);
  // Ends the faults, and runs until the shard serves. Returns false if it does not, which shard_recovers may allow.
  bool Finish();
  // Plays the steps and finishes. Returns false at a fault that cannot happen.
  bool Replay(std::span<const FaultStep> steps);

  const ShardConfig& config() const { return model_.config(); }
  const std::vector<FaultStep>& played() const { return played_; }
  // The first one; time stops there.
  const std::optional<Violation>& violation() const { return model_.checker().violation(); }

 private:
  bool AwaitService();

  ShardModel model_;
  std::vector<FaultStep> played_;
};

}  // namespace norn::scenarios::exhaustive
