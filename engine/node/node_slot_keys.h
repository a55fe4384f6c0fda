#pragma once
// The keys of a node in cluster mode, by slot: all keys of a slot lie in one shard.
//
// Runs on: executor 0. Requires: the caller holds every token.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/cluster/commands/slot_keys.h"
#include "engine/keyspace/keyspace.h"

namespace norn {

class Node;

class NodeSlotKeys final : public cluster::SlotKeys {
 public:
  explicit NodeSlotKeys(Node& node) : node_(node) {}

  Keyspace& KeyspaceOf(SlotId slot);

  uint64_t KeysInSlot(SlotId slot, std::optional<DbIndex> db) override;
  void VisitKeys(SlotId slot, DbIndex db, size_t count_max,
                 absl::FunctionRef<void(std::string_view key)> visit) override;
  uint64_t KeyCount() override;
  uint64_t ScanSlot(SlotId slot, DbIndex db, uint64_t position, size_t count,
                    absl::FunctionRef<void(const Entry& entry)> visit) override;
  uint64_t ScanFingerprint() override;
  std::optional<std::vector<SlotUsage>> SlotUsages() override;

 private:
  Node& node_;
};

}  // namespace norn
