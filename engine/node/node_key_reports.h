#pragma once
// NodeKeyReports: sums the node's keys by prefix and by key group (engine/command/key_reports.h).
//
// Prefixes are found by a walk of all keys, because a sample would miss a prefix with few large keys.
// The walk visits a partition for one slice at a time. Its report is reused for kReuseFactor times
// the walk's cost, so that callers who poll take at most 1% of a core.

#include <memory>
#include <string_view>
#include <vector>

#include "engine/command/key_reports.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/fiber/wait_queue.h"

namespace norn {

class NodeKeyReports final : public KeyReportControl {
 public:
  // `states` are by executor, and outlive this object.
  explicit NodeKeyReports(std::vector<ExecutorState*> states);

  std::vector<GroupReport> Groups() override;
  std::shared_ptr<const PrefixReport> Prefixes() override;
  PrefixReport PrefixesUnder(std::string_view under) override;
  std::shared_ptr<const PrefixReport> LastPrefixes() override;

 private:
  static constexpr int64_t kReuseFactor = 100;

  ExecutorState& Here() const { return *states_[executor_.Current()]; }
  bool IsWalkDue() const;
  // Replaces last_. Requires is_walking_, which it clears.
  void Renew();

  const std::vector<ExecutorState*> states_;
  env::Executor& executor_;

  // ---- executor 0's own ----
  std::shared_ptr<const PrefixReport> last_;
  Instant reused_until_ = Instant::Past();
  bool is_walking_ = false;
  WaitQueue walk_ended_;
};

}  // namespace norn
