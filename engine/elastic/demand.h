#pragma once
// How many shards there should be. A shard's pressure is its memory or its load as a share of the mark at which it must give slots away:
//
//     0             0.4   0.5       0.8       1
//     |--------------|-----|---------|--------|---->
//       merged shards ^     ^         ^        ^ a shard above this is split,
//       average this,       |         no part of a split gets more than this
//                           and none gets more than this
//
//   D1  The gap between a merge and the next split is a factor of two, so steady use moves no slot back.
//   D2  A slot that is too heavy to share a shard stays where it is. The others leave it, unless that would gain little.
//   D3  Shards with room take slots before new ones are made.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/elastic/round.h"

namespace norn::elastic {

inline constexpr double kSplitFill = 0.8;
inline constexpr double kMergeFill = 0.5;
// A move that relieves a shard of less is not worth its pause.
inline constexpr double kReliefMin = 0.1;

// A shard that is to give slots away.
struct Split {
  const Shard* source = nullptr;
  double Use::*by = &Use::bytes;  // what it is short of
  double pressure = 0;            // that it will have when new nodes are there
  bool due = false;               // else only the nodes are prepared
  std::optional<SlotId> kept = {};
  double kept_amount = 0;
  Use heaviest_other = {};  // of the slots that may go
  // One of these two.
  std::vector<const Shard*> receivers = {};
  uint32_t new_shards = 0;
  std::string why = {};
};

struct Demand {
  std::vector<Split> splits = {};  // the most pressing first
  uint32_t below_least = 0;        // new shards that all others fill; then there are no splits
  uint32_t new_shards = 0;         // for either
  uint32_t enough = 0;             // shards that would do now
  uint32_t shrink_to = 0;          // shards that would have done for elastic-shrink-after
};

// Also fills in the figures about use.
Demand AssessDemand(Round& round);

}  // namespace norn::elastic
