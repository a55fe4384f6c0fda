#include "net/status/tool/standalone_steps.h"

#include <fmt/format.h>

namespace norn::net::status {
namespace {

// The shard elects its own new primary, so a promotion of the copy would make a second one.
std::vector<Step> StepsForCopyOfShard(const std::string& primary, const std::string& copy) {
  return {{fmt::format("Do not promote {}: that would make two primaries. Ask another member of "
                       "the shard of {} for the status, which names the new primary.",
                       copy, primary)},
          {fmt::format("When the shard serves, send {} REPLICAOF with the address of the shard's "
                       "endpoint, which follows every failover, or else of the new primary.",
                       copy),
           {},
           fmt::format("the writes that only {} has", copy)}};
}

}  // namespace

bool CopiesShardMember(const NodeReport& replica) {
  return replica.Number("master_is_shard_member") == 1;
}

// Outside a cluster, a replica copies whatever its primary has after a restart, and a promoted replica replaces the primary's data. The
// tool cannot see which of the two has more, so both are saved first.
std::vector<Step> StepsWithoutElection(const std::string& primary, const NodeStatus& replica,
                                       bool may_run,
                                       absl::FunctionRef<std::string(std::string_view)> command) {
  if (CopiesShardMember(replica.report)) return StepsForCopyOfShard(primary, replica.name);
  const Step promote = {
      fmt::format("Otherwise promote {}, and point the clients and any other replica at it. Give "
                  "{} replicaof before it starts again.",
                  replica.name, primary),
      {command("REPLICAOF NO ONE")},
      fmt::format("the writes that {} has not received", replica.name)};
  if (replica.report.Keys() == 0) {
    return {
        {fmt::format("{} has no keys, but another replica of {} may have the only copy. Ask every "
                     "other replica for its status first, and promote one that has keys.",
                     replica.name, primary)},
        {fmt::format("If none has keys, start {} again, or repair the network.", primary),
         {},
         kRestartRisk},
        {"If its files are lost, go on without them.", promote.commands, "all keys"}};
  }
  std::vector<Step> steps = {
      {fmt::format("Keep both copies, because either may have more. Copy the data directory of "
                   "{}. Save a snapshot at {}, and copy that too.",
                   primary, replica.name),
       {command("BGSAVE")}},
      {fmt::format("Start {} as it is only if its configuration has replicaof, or if its AOF has "
                   "all writes.",
                   primary),
       {},
       kRestartRisk},
      promote};
  if (may_run) {
    steps.insert(steps.begin(), {fmt::format("If {} still runs, wait for it or repair the "
                                             "network, and do not restart it. Go on only when "
                                             "its process has ended.",
                                             primary)});
  }
  return steps;
}

}  // namespace norn::net::status
