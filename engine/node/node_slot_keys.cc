#include "engine/node/node_slot_keys.h"

#include "engine/base/hash.h"
#include "engine/base/key_slot.h"
#include "engine/fiber/gather.h"
#include "engine/node/node.h"

namespace norn {

Keyspace& NodeSlotKeys::KeyspaceOf(SlotId slot) {
  return *node_.state(0).keyspaces[node_.state(0).key_map.ShardOfSlot(slot)];
}

uint64_t NodeSlotKeys::KeysInSlot(SlotId slot, std::optional<DbIndex> db) {
  const Keyspace& keyspace = KeyspaceOf(slot);
  uint64_t count = 0;
  for (uint32_t i = 0; i < keyspace.database_count(); ++i) {
    const Db* found = keyspace.FindDb(DbIndex{i});
    if (found != nullptr && (!db || db->value == i)) count += found->CountInSlot(slot);
  }
  return count;
}

void NodeSlotKeys::VisitKeys(SlotId slot, DbIndex db, size_t count_max,
                             absl::FunctionRef<void(std::string_view key)> visit) {
  const Db* found = KeyspaceOf(slot).FindDb(db);
  if (found == nullptr) return;
  found->VisitSlot(slot, count_max, [&](const Entry& entry) { visit(entry.key()); });
}

uint64_t NodeSlotKeys::KeyCount() {
  uint64_t count = 0;
  node_.OnEveryShard([&](uint32_t, Keyspace& keyspace) { count += keyspace.KeyCount(); });
  return count;
}

uint64_t NodeSlotKeys::ScanSlot(SlotId slot, DbIndex db, uint64_t position, size_t count,
                                absl::FunctionRef<void(const Entry& entry)> visit) {
  const Db* found = KeyspaceOf(slot).FindDb(db);
  if (found == nullptr || found->CountInSlot(slot) == 0) return 0;
  constexpr uint64_t kPositions = uint64_t{1} << Db::kScanCursorBits;
  if (position >= kPositions) return 0;
  const uint64_t place = uint64_t{slot.value} * kPositions;
  // Goes on into the next slot of the shard where this one is short.
  const uint64_t next = found->Scan(place + position, count, [&](const Entry& entry) {
    if (KeySlot(entry.key()) == slot) visit(entry);
  });
  return next / kPositions == slot.value ? next % kPositions : 0;
}

uint64_t NodeSlotKeys::ScanFingerprint() {
  return HashBytes("clusterscan", node_.state(0).key_map.hash_seed);
}

std::optional<std::vector<NodeSlotKeys::SlotUsage>> NodeSlotKeys::SlotUsages() {
  // The controller has them counted too.
  const ExecutorState& state = node_.state(0);
  if (state.slot_counters == nullptr || !state.options().cluster_slot_stats_enabled) {
    return std::nullopt;
  }
  // Each executor has its own counters. The caller holds every token, so none of them counts while they are asked in turn.
  std::vector<std::vector<SlotCost>> parts(node_.executor_count());
  OnEveryExecutor(node_.env().executor(), node_.executor_count(),
                  [&](uint32_t i) { parts[i] = node_.state(i).slot_counters->slots; });
  std::vector<SlotUsage> usages(kSlotCount);
  for (size_t slot = 0; slot < usages.size(); ++slot) {
    uint64_t cpu_nanos = 0;
    for (const std::vector<SlotCost>& part : parts) {
      cpu_nanos += part[slot].cpu_nanos;
      usages[slot].input_bytes += part[slot].input_bytes;
      usages[slot].output_bytes += part[slot].output_bytes;
    }
    usages[slot].cpu_us = cpu_nanos / 1000;
  }
  return usages;
}

}  // namespace norn
