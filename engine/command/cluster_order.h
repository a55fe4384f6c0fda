#pragma once
// What CLUSTER can be told, by the rows of the command table. Who carries it out is engine/cluster/commands/cluster_commands.h, and for
// migrations of slots net/migration/slot_migration.h.

#include <cstdint>

namespace norn {

enum class ClusterOrder : uint8_t {
  kAddSlots,
  kAddSlotsRange,
  kBumpEpoch,
  kCancelSlotMigrations,
  kCountFailureReports,
  kCountKeysInSlot,
  kDelSlots,
  kDelSlotsRange,
  kElastic,
  kFailover,
  kFlushSlots,
  kForget,
  kGetKeysInSlot,
  kGetSlotMigrations,
  kInfo,
  kKeySlot,
  kLinks,
  kMeet,
  kMigrateSlots,
  kMyId,
  kMyShardId,
  kNodes,
  kReplicas,
  kReplicate,
  kReset,
  kSaveConfig,
  kSetConfigEpoch,
  kSetSlot,
  kShards,
  kSlotStats,
  kSlots,
  kSyncSlots,
  kScan,  // CLUSTERSCAN
};

}  // namespace norn
