#pragma once
// The slots of this node that are on their way: to another node, or from one (CLUSTER SETSLOT, and those given up in one piece).
//
// The other end is a shard. It is named by the node that leads it, as nodes.conf and CLUSTER NODES have no other way.
//
// Pure; knows no owners: whether a slot is still this node's is the topology's business.

#include <algorithm>
#include <map>
#include <vector>

#include "engine/base/key_slot.h"
#include "engine/cluster/file/node_line.h"
#include "engine/cluster/names/node_id.h"
#include "engine/cluster/names/slot_set.h"

namespace norn::cluster {

class OpenSlots {
 public:
  using Others = std::map<SlotId, NodeId>;

  const Others& migrating() const { return migrating_; }
  const Others& importing() const { return importing_; }

  void SetMigrating(SlotId slot, const NodeId& to) { migrating_[slot] = to; }
  void SetImporting(SlotId slot, const NodeId& from) { importing_[slot] = from; }
  // It went, or came.
  void EndMigrating(SlotId slot) { migrating_.erase(slot); }
  void EndImporting(SlotId slot) { importing_.erase(slot); }
  // False: it was not open.
  bool Close(SlotId slot) { return migrating_.erase(slot) + importing_.erase(slot) > 0; }

  template <typename Gone>
  void EndMigratingIf(Gone gone) {
    std::erase_if(migrating_, [&](const auto& open) { return gone(open.first, open.second); });
  }
  template <typename Came>
  void EndImportingIf(Came came) {
    std::erase_if(importing_, [&](const auto& open) { return came(open.first, open.second); });
  }
  // Names each other end by `name_of(node)`, but of migrating slots only those that `is_kept(slot)`: a slot that was given up in one
  // piece went to that very node. Returns true if a name changed.
  template <typename IsKept, typename NameOf>
  bool Rename(IsKept is_kept, NameOf name_of) {
    bool changed = false;
    const auto rename = [&](NodeId& other) {
      const NodeId name = name_of(other);
      changed |= name != other;
      other = name;
    };
    for (auto& [slot, to] : migrating_) {
      if (is_kept(slot)) rename(to);
    }
    for (auto& [slot, from] : importing_) rename(from);
    return changed;
  }
  void EndAllImporting() { importing_.clear(); }
  void Clear() {
    migrating_.clear();
    importing_.clear();
  }

  // As nodes.conf has them, by slot.
  void Load(const std::vector<OpenSlot>& lines) {
    for (const OpenSlot& open : lines) {
      (open.way == OpenSlot::Way::kMigratingTo ? migrating_ : importing_)[open.slot] = open.other;
    }
  }
  std::vector<OpenSlot> Lines() const {
    std::vector<OpenSlot> lines;
    for (const auto& [slot, to] : migrating_) {
      lines.push_back({slot, OpenSlot::Way::kMigratingTo, to});
    }
    for (const auto& [slot, from] : importing_) {
      lines.push_back({slot, OpenSlot::Way::kImportingFrom, from});
    }
    std::ranges::sort(lines, {}, [](const OpenSlot& open) { return open.slot; });
    return lines;
  }

 private:
  friend struct StateFields;
  Others migrating_;
  Others importing_;
};

}  // namespace norn::cluster
