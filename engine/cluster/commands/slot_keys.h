#pragma once
// What subcommands of CLUSTER ask about a node's keys, by slot.
//
// Requires: the caller holds every shard's token, as subcommands of Placement::kAllShards do (engine/command/command.h).

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/base/ids.h"
#include "engine/base/key_slot.h"
#include "engine/keyspace/entry.h"

namespace norn::cluster {

class SlotKeys {
 public:
  virtual ~SlotKeys() = default;

  // In one database; nullopt: in all of them. Expired keys that are still there count.
  virtual uint64_t KeysInSlot(SlotId slot, std::optional<DbIndex> db) = 0;
  virtual void VisitKeys(SlotId slot, DbIndex db, size_t count_max,
                         absl::FunctionRef<void(std::string_view key)> visit) = 0;
  // In all databases.
  virtual uint64_t KeyCount() = 0;
  // Calls visit(entry) for at least `count` entries of the slot, or all that are left, from `position` on (0: the start), expired
  // ones too; returns where to go on, 0 at the end. As Db::Scan.
  virtual uint64_t ScanSlot(SlotId slot, DbIndex db, uint64_t position, size_t count,
                            absl::FunctionRef<void(const Entry& entry)> visit) = 0;
  // The same as long as positions of ScanSlot mean the same, and another number at any other node.
  virtual uint64_t ScanFingerprint() = 0;

  // What commands on a slot's keys cost since it is this shard's.
  struct SlotUsage {
    uint64_t cpu_us = 0;
    uint64_t input_bytes = 0;
    uint64_t output_bytes = 0;
  };
  // By slot; nullopt: nobody counts (cluster-slot-stats-enabled). Parks.
  virtual std::optional<std::vector<SlotUsage>> SlotUsages() = 0;
};

}  // namespace norn::cluster
