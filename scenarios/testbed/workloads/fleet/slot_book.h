#pragma once
// The judge of where slots are. It is told what each node says of itself, and keeps that while the node is down.
//
//   ownerless   Some primary claims each slot, except for a moment or during a fault.
//   released    A node that the provider ends has no slot that only it can serve.
//   restless    While load and machines stay as they are, the number of shards does not fall and rise again, and no slot returns
//               twice to a shard that it has left. Once is allowed, since a cluster that grew ahead of its load shrinks back.
//
// Pure.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/slot_set.h"
#include "engine/base/time.h"

namespace norn::scenarios::workloads {

struct Holding {
  std::string shard = {};
  bool primary = true;
  uint64_t epoch = 0;
  SlotSet slots = {};  // of a replica: its primary's
  bool operator==(const Holding&) const = default;
};

// Functions that return text return what is wrong, or "".
class SlotBook {
 public:
  explicit SlotBook(size_t nodes) : holdings_(nodes), owners_(kSlotCount, kNoShard) {}

  void See(size_t node, const Holding& holding, Instant now);
  // The node and its disk are gone.
  void Drop(size_t node, Instant now);
  // The provider is about to end the nodes from `first` on.
  std::string JudgeRelease(size_t first) const;
  // Call after each round of See. `troubled`: a fault lasts, or has just ended. `still`: no step has run for a while.
  std::string Judge(Instant now, bool troubled, bool still);

  const Holding& holding(size_t node) const { return holdings_[node]; }
  // When a role or a slot last changed.
  Instant changed_at() const { return changed_at_; }
  // As of the last Judge.
  size_t shards() const { return shards_; }
  uint64_t slots_moved() const { return slots_moved_; }

 private:
  using ShardNumber = uint32_t;
  static constexpr ShardNumber kNoShard = UINT32_MAX;

  struct Path {
    std::vector<ShardNumber> left = {};
    int returns = 0;
  };

  std::vector<ShardNumber> Owners();
  std::string FollowSlots(bool still);

  std::vector<Holding> holdings_;
  std::map<std::string, ShardNumber> shard_numbers_;
  std::vector<ShardNumber> owners_;  // by slot; the last one, where there is none now
  bool changed_ = false;             // since the last Judge
  Instant changed_at_;
  std::optional<uint16_t> ownerless_;
  Instant owned_at_;  // all slots had an owner, or an excuse
  size_t shards_ = 0;
  uint64_t slots_moved_ = 0;
  // Since it became still.
  std::map<uint16_t, Path> paths_;
  bool shrank_ = false;
};

}  // namespace norn::scenarios::workloads
