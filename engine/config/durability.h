#pragma once
// The defaults of appendonly and target-sync-replicas, which follow from other options. They are decided once, at the start.

#include <string>
#include <string_view>

#include "engine/config/options.h"

namespace norn::config {

inline bool IsAppendOnlySet(const Options& options) {
  return int64_t{options.appendonly} != options.appendonly_derived.value;
}
inline bool IsSyncTargetSet(const Options& options) {
  return options.target_sync_replicas != options.target_sync_replicas_derived.value;
}
// Tells whether replication is synchronous for as long as the cluster allows it (net/cluster/sync_default.h).
inline bool FollowsSyncDefault(const Options& options) {
  return options.is_sync_by_default && !IsSyncTargetSet(options) &&
         options.min_sync_replicas == 0 && options.durability_max_lag == 0;
}
// With target-sync-replicas set, every read needs the lease.
inline bool AllowsReadsWithoutLease(const Options& options) {
  return options.cluster_allow_reads_when_down && !IsSyncTargetSet(options);
}
// Tells whether the operator has accepted the loss of all data: there is no AOF, and no save points or any key may be evicted.
bool IsCache(const Options& options);

// Returns the option whose value leaves an unset appendonly off, or "".
std::string_view OptionAgainstAof(const Options& options);
// Returns the option whose value leaves an unset target-sync-replicas 0, or "".
std::string_view OptionAgainstSync(const Options& options);

// Gives the two options their defaults, unless they are set or the server has started. Part of Settle.
void DecideDurability(Options& options);
// Sets each of the two that the next start would decide differently, so that CONFIG REWRITE writes it.
void PinChangedDefaults(Options& options);

// Sentences for the log: what a crash of this node loses, and what a failover loses.
std::string DescribeCrashLoss(const Options& options);
std::string DescribeFailoverLoss(const Options& options);

}  // namespace norn::config
