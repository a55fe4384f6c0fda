#pragma once
// Tells a checker whether the cluster was allowed to lose acknowledged writes during a span of time.
//
// It reads the true owners of the hash tags at both ends of the span. While a tag stays with one process, its writes are lost only by a
// command that deletes them, whatever happens to other nodes and to links. With synchronous replication that also holds for a failover.
// Where a loss has such a cause, the checker of writes bounds its amount (concurrent/earlier_writes.h).

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

class LossWindow {
 public:
  // The span begins now, and ends at each call below. It covers one hash tag, or all.
  explicit LossWindow(Stage& stage, std::optional<size_t> tag = std::nullopt);

  // Limits MayHaveLostWrites to the writes that have been acknowledged by now. Requires a window of one tag.
  void EndWrites();

  // Also true if a tag has no owner, has two, or moves key by key at either end.
  bool OwnersChanged() const;
  bool MayHaveLostWrites() const;
  // Tells whether two primaries may have taken writes for one tag at the same time.
  bool MayHaveHadTwoWriters() const;

 private:
  struct Owner {
    bool operator==(const Owner&) const = default;

    size_t node = 0;
    uint32_t life = 0;
    uint64_t config_epoch = 0;
    std::string history;
  };

  std::optional<Owner> OwnerOf(size_t tag) const;
  // Returns none unless each tag has exactly one.
  std::vector<Owner> Owners() const;
  bool Allows(Costs costs, Instant since) const;
  bool HasCauseOfLoss() const;

  Stage* stage_;
  std::optional<size_t> tag_;
  Instant began_;
  Instant writes_ended_ = Instant::Never();
  std::vector<Owner> owners_;
};

}  // namespace norn::scenarios::workloads
