#include "engine/node/condition_publisher.h"

#include "engine/base/plant.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/fiber/visit.h"

namespace norn {

NodeCondition ConditionPublisher::ConditionNow() {
  NodeCondition condition;
  const config::Options& options = states_[0]->options();
  const ReplicationGates& gates = replication_.gates();
  condition.replica = gates.following;
  condition.replica_read_only = options.replica_read_only;
  condition.data_dropped = persistence_.data_dropped();
  condition.stale = condition.data_dropped ||
                    (gates.following && !gates.link_up && !options.replica_serve_stale_data);
  auto replicas_min = static_cast<size_t>(options.min_replicas_to_write);
  if (NORN_PLANTED("one-replica-more")) replicas_min += replicas_min > 0 ? 1 : 0;
  condition.few_replicas =
      !gates.following && gates.good_replicas < replicas_min && options.min_replicas_max_lag > 0;
  condition.replicas = gates.replicas;
  condition.primary = gates.primary;
  condition.loading = persistence_.loading();
  condition.disk_broken =
      options.stop_writes_on_bgsave_error && !options.save.empty() && persistence_.disk_broken();
  condition.log_broken = persistence_.log_broken();
  return condition;
}

void ConditionPublisher::Publish() {
  const NodeCondition condition = ConditionNow();
  const bool logs_writes = persistence_.logs_writes();
  persistence_.OnRole(condition.replica);
  if (on_role_ && condition.replica != told_replica_) {
    told_replica_ = condition.replica;
    on_role_(told_replica_);
  }
  const auto adopt = [this, condition, logs_writes](uint32_t i) {
    states_[i]->AdoptCondition(condition);
    states_[i]->logs_writes = logs_writes;
  };
  // A new role ends blocked commands, which concerns their sockets.
  const auto adopt_asleep = [&](uint32_t i) {
    return states_[i]->blocked_commands.empty() && (adopt(i), true);
  };
  for (const uint32_t i : VisitSleeping(executor_, executor_.Count(), adopt_asleep))
    PostCall(executor_, i, [adopt, i] { adopt(i); });
}

void ConditionPublisher::PublishAndAwait(bool exclusive) {
  LockSet tokens(executor_, states_[0]->partitions);
  if (exclusive) {
    tokens.Collect(EveryPartition(states_[0]->shard_count));
    journal_.Settle();
  }
  Publish();
  OnEveryExecutor(executor_, executor_.Count(), [](uint32_t) {});
}

}  // namespace norn
