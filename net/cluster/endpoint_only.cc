// A node with `endpoint-only yes`: what it requires at its start, and what INFO says of such nodes. To all others it is a primary without
// slots, and no release of norn or Valkey gives such a node a vote.

#include <fmt/format.h>

#include <algorithm>

#include "engine/shard/routing.h"
#include "engine/shard/token_set.h"
#include "net/cluster/cluster.h"

namespace norn::net {

// A node that had a role must give it up first: its shard would lose a copy, or its slots their owner.
absl::Status Cluster::CheckEndpointOnly() {
  if (!options().endpoint_only) return absl::OkStatus();
  const auto refuse = [](std::string_view why) {
    return absl::FailedPreconditionError(fmt::format(
        "endpoint-only is set, but this node {}. Start it without the option and take it out of "
        "its shard, or give it an empty dir.",
        why));
  };
  if (file_ && !file_->Myself().slots.empty()) return refuse("owns slots");
  if (file_ && !file_->Myself().replica_of.empty()) return refuse("is a replica");
  TokenSet tokens(node_.env().executor(), state().shards);
  tokens.Collect(EveryShard(state().shard_count));
  if (keys_.KeyCount() > 0) return refuse("has keys");
  state().log.Notice("This node is only an endpoint: it holds no data and does not vote.");
  return absl::OkStatus();
}

std::string Cluster::EndpointOnlyInfo() {
  const auto count = std::ranges::count_if(
      member_->view().nodes(), [](const auto& entry) { return entry.second.told.endpoint_only; });
  if (count == 0) return {};
  return fmt::format("cluster_endpoint_only:{:d}\r\ncluster_endpoint_only_nodes:{}\r\n",
                     options().endpoint_only, count);
}

}  // namespace norn::net
