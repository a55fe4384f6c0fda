#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/cluster/names/node_id.h"
#include "engine/cluster/names/slot_set.h"

namespace norn::cluster {

// What one step made of the view; the caller must do the rest. Order: save, then send.
struct TopologyEffects {
  struct Update {
    NodeId to;
    NodeId about;
  };
  struct Follow {
    NodeId primary;
    bool same_shard = false;  // the histories have a common past: a partial sync may do
  };

  bool changed = false;    // nodes.conf differs
  bool must_sync = false;  // ... and must be durable before the next message leaves
  bool tell_everyone = false;
  std::vector<Update> updates = {};
  std::optional<Follow> follow = {};
  bool became_primary = false;  // by a broken loop
  // Slots that went to others while this node stays a primary: their keys must go.
  SlotSet lost_slots = {};
  // Slots that another node of this shard claimed, and that were another shard's or nobody's.
  SlotSet gained_slots = {};
  // The greatest config epoch that a primary newly showed: elections at or below it are lost (B06). 0: none.
  uint64_t overtaken_by = 0;
};

}  // namespace norn::cluster
