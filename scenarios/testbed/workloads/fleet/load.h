#pragma once
// The load of a fleet: values that take memory, and commands that take executor time.
//
// A simulated command takes no time, and real load would need too many of them. So each GET of this load is charged to the node that
// answers it, as kCommandCost of every executor. These clients know where each slot is; the script's other clients follow redirects.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

class Load {
 public:
  static constexpr Duration kCommandCost = Duration::Millis(2);

  explicit Load(Stage& stage);

  // Each begins an even change from the present value, which ends after `lasts`. 100 percent keep one node busy.
  void Fill(uint64_t bytes, Duration lasts) { Aim(bytes_, bytes, lasts); }
  void Work(uint64_t percent, Duration lasts) { Aim(work_, percent, lasts); }
  // As Work, but all on one key of that tag.
  void Heat(size_t tag, uint64_t percent, Duration lasts) { Aim(heat_[tag], percent, lasts); }

  // Sends that node its share, until End.
  void Run(size_t node);
  void End() { ended_ = true; }
  // Notes which nodes have each value. Call it just before a fault is added to the disruptions.
  void NoteCopies();
  // Reads the acknowledged values that were neither deleted nor allowed to be lost. Returns what is wrong, or "". Requires: all
  // nodes are well.
  std::string Audit();

  uint64_t oom_replies() const { return oom_replies_; }
  // Values that are still to be written or deleted.
  size_t backlog() const { return unwritten_.size() + undeleted_.size(); }

 private:
  struct Ramp {
    int64_t from = 0;
    int64_t to = 0;
    Instant began = {};
    Duration lasts = {};
    int64_t At(Instant now) const;
  };
  using Values = std::map<uint64_t, SlotId>;  // by number
  // The simulator's knowledge of an acknowledged value.
  struct Copies {
    Instant held_at;  // when it was acknowledged, or last seen at a primary and its replica
    std::optional<size_t> next_fault = std::nullopt;  // the disruption that followed that sighting
    Instant gone_at = Instant::Never();               // when its primary was seen without it
    std::vector<size_t> holders = {};                 // the nodes that had it at that sighting
  };

  void Aim(Ramp& ramp, uint64_t to, Duration lasts);
  void PlanValues();
  void SendValues(Caller& caller, size_t node, const SlotSet& slots);
  void SendWork(Caller& caller, size_t node, const SlotSet& slots, Duration span);
  size_t DrawCount(int64_t percent, int64_t slots, Duration span);
  SlotSet SlotsOf(size_t node) const;
  bool HasSafeCopy(SlotId slot, const Copies& copies) const;
  bool MayBeLost(SlotId slot, const Copies& copies) const;

  Stage& stage_;
  Site& site_;
  std::string value_;
  std::vector<std::string> keys_;  // one of each slot
  Ramp bytes_;
  Ramp work_;
  std::map<size_t, Ramp> heat_;
  // The values from first_ to next_ are wanted. No number is used twice, so a command that was left behind does no harm.
  uint64_t first_ = 0;
  uint64_t next_ = 0;
  Values unwritten_;
  Values undeleted_;
  std::map<uint64_t, Copies> acknowledged_;  // by number
  uint64_t oom_replies_ = 0;
  bool ended_ = false;
};

}  // namespace norn::scenarios::workloads
