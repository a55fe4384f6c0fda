#pragma once
// Who ruled which slots when: the reigns of a run's primaries, as an observer saw them, so that a reply can be put where it
// belongs. A reign is the unbroken time in which a node, as a primary in one life of its process, owned some slots: their data is
// one line of states. Slots that come or go while it is a primary have reigns of their own.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "engine/cluster/names/slot_set.h"
#include "scenarios/testbed/checkers/history/cluster_history.h"

namespace norn::scenarios {

using ReignNumber = size_t;

struct Reign {
  NodeNumber node = 0;
  uint64_t epoch = 0;  // the config epoch with which it began
  int64_t begin_ns = 0;
  int64_t end_ns = kNeverNs;
  cluster::SlotSet slots;
  bool by_promotion = true;  // false: a primary has started, or has got the slots by a move
};

class Reigns {
 public:
  // The node is a primary with these slots.
  void Rules(NodeNumber node, uint64_t epoch, const cluster::SlotSet& slots, int64_t now_ns,
             bool is_promotion = true);
  // It is none any more, or gone.
  void Ends(NodeNumber node, int64_t now_ns);
  // Somebody began to move the slot to another shard; `by_key`: key by key.
  void MoveBegins(SlotId slot, int64_t now_ns, bool by_key) {
    moves_[slot].push_back(now_ns);
    if (by_key) key_moves_[slot].push_back(now_ns);
  }

  const std::vector<Reign>& all() const { return reigns_; }
  // In which reign `node` answered for a slot, somewhen in that time; nullopt: in none, or it could be several.
  std::optional<ReignNumber> Of(NodeNumber node, SlotId slot, int64_t from_ns, int64_t to_ns) const;
  // Returns the config epoch that a primary had at that time: it may raise it within a reign.
  uint64_t EpochOf(NodeNumber node, int64_t at_ns) const;
  // Those that had the slot, earlier data first.
  std::vector<ReignNumber> Succession(SlotId slot) const;
  // In the first of these, or before the second, somebody began to move the slot to another shard key by key.
  bool KeyMovesBetween(SlotId slot, const Reign& before, const Reign& after) const;
  // After from_ns and by to_ns somebody began to move the slot to another shard.
  bool MoveBeganWithin(SlotId slot, int64_t from_ns, int64_t to_ns) const {
    return BeganWithin(moves_, slot, from_ns, to_ns);
  }

 private:
  struct Ruling {
    std::vector<ReignNumber> reigns;  // of disjoint slots
  };
  using Moves = std::map<SlotId, std::vector<int64_t>>;  // when they began
  void GiveUp(Ruling& ruling, const cluster::SlotSet& lost, int64_t now_ns);
  static bool BeganWithin(const Moves& moves, SlotId slot, int64_t from_ns, int64_t to_ns);

  std::vector<Reign> reigns_;
  std::map<NodeNumber, Ruling> ruling_;
  std::map<NodeNumber, std::map<int64_t, uint64_t>> epochs_;  // by the time when each began
  Moves moves_;
  Moves key_moves_;  // of those
  std::map<NodeNumber, std::vector<ReignNumber>> of_node_;
};

}  // namespace norn::scenarios
