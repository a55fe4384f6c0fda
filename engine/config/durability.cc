#include "engine/config/durability.h"

#include <fmt/format.h>

#include "engine/config/table.h"

namespace norn::config {
namespace {

bool EvictsAnyKey(const Options& options) {
  using enum MaxmemoryPolicy;
  const MaxmemoryPolicy policy = options.maxmemory_policy;
  const bool is_allkeys = policy == kAllKeysLru || policy == kAllKeysLfu ||
                          policy == kAllKeysRandom || policy == kAllKeysAdaptive;
  return is_allkeys && !HasProtectedGroup(options);
}

// These options need an in-sync set, whatever else is set.
bool IsSyncByDefault(const Options& options) {
  const bool is_needed = options.min_sync_replicas > 0 || options.durability_max_lag > 0;
  return OptionAgainstSync(options).empty() || (is_needed && options.cluster_enabled);
}

std::string WhyOff(std::string_view option, bool is_set, std::string_view cause) {
  if (is_set || cause.empty()) return fmt::format("{} is set so", option);
  return fmt::format("{} is not set, and the value of {} leaves it off", option, cause);
}

}  // namespace

bool IsCache(const Options& options) {
  return !options.appendonly && (options.save.empty() || EvictsAnyKey(options));
}

// Values are compared, because CONFIG REWRITE writes `save` whether or not it was set. Servers that share a directory by their
// dbfilename would load each other's AOF.
std::string_view OptionAgainstAof(const Options& options) {
  if (EvictsAnyKey(options)) return "maxmemory-policy";
  if (options.save != Defaults().save) return "save";
  if (options.dbfilename != Defaults().dbfilename) return "dbfilename";
  return options.stop_writes_on_bgsave_error ? "" : "stop-writes-on-bgsave-error";
}

std::string_view OptionAgainstSync(const Options& options) {
  if (!options.cluster_enabled) return "cluster-enabled";
  if (options.cluster_old_bus) return "cluster-old-bus";
  if (IsCache(options)) return options.save.empty() ? "save" : "maxmemory-policy";
  // That operator prefers any replica to none.
  return options.cluster_replica_validity_factor == 0 ? "cluster-replica-validity-factor" : "";
}

void DecideDurability(Options& options) {
  if (options.has_started) return;
  if (!IsAppendOnlySet(options)) {
    options.appendonly = OptionAgainstAof(options).empty();
    options.appendonly_derived = {options.appendonly};
  }
  options.is_sync_by_default = IsSyncByDefault(options);
  if (IsSyncTargetSet(options)) return;
  options.target_sync_replicas = options.is_sync_by_default ? 1 : 0;
  options.target_sync_replicas_derived = {options.target_sync_replicas};
}

void PinChangedDefaults(Options& options) {
  if (!options.has_started) return;
  if (options.appendonly != OptionAgainstAof(options).empty())
    options.appendonly_derived = {DerivedValue::kSet};
  if (options.is_sync_by_default != IsSyncByDefault(options))
    options.target_sync_replicas_derived = {DerivedValue::kSet};
}

std::string DescribeCrashLoss(const Options& options) {
  if (!options.appendonly) {
    return fmt::format("A crash loses {}: {}.",
                       options.save.empty() ? "all keys" : "the writes since the last snapshot",
                       WhyOff("appendonly", IsAppendOnlySet(options), OptionAgainstAof(options)));
  }
  const bool may_pause =
      options.appendfsync == AppendSync::kNo || options.no_appendfsync_on_rewrite;
  if (!may_pause && options.appendfsync == AppendSync::kAlways)
    return "A crash or a power failure loses no acknowledged write.";
  return fmt::format("A crash loses no acknowledged write, and a power failure the last {}.",
                     may_pause ? "30 s or so" : "2 s at most");
}

std::string DescribeFailoverLoss(const Options& options) {
  if (options.target_sync_replicas == 0) {
    return fmt::format(
        "A failover can lose acknowledged writes: {}.",
        WhyOff("target-sync-replicas", IsSyncTargetSet(options), OptionAgainstSync(options)));
  }
  if (options.durability_max_lag > 0)
    return "A failover can lose the writes that durability-max-lag allows.";
  return fmt::format("A failover loses no acknowledged write{}.",
                     FollowsSyncDefault(options) ? ", once every node runs norn 0.8.0" : "");
}

}  // namespace norn::config
