#include "net/cluster/startup_file.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/status.h"
#include "engine/config/node_timeout.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/node/storage/file_lock.h"
#include "net/cluster/startup_rules.h"
#include "net/wire/address_text.h"
#include "net/wire/bound_address.h"

namespace norn::net {

// A file of its own holds the lock: the config file itself is replaced by each save.
absl::Status StartupFile::Lock() {
  const std::string& path = context_.options().cluster_config_file;
  const absl::Status locked = AwaitFileLock(context_.node.env(), path + ".lock", kFileLockPatience);
  if (locked.ok()) return locked;
  if (!absl::IsFailedPrecondition(locked)) {
    return absl::InvalidArgumentError(
        fmt::format("Can't lock the cluster config file: {}", MessageOf(locked)));
  }
  return absl::FailedPreconditionError(
      fmt::format("Sorry, the cluster configuration file {} is already used by a different Cluster "
                  "node. Please make sure that different nodes use different cluster configuration "
                  "files.",
                  path));
}

absl::Status StartupFile::Load() {
  absl::StatusOr<cluster::NodesFile> file =
      cluster::LoadNodesFile(context_.node.env().disk(), context_.options().cluster_config_file,
                             context_.options().tls_cluster);
  if (file.ok()) {
    file_ = *std::move(file);
    return absl::OkStatus();
  }
  if (absl::IsNotFound(file.status())) return absl::OkStatus();
  if (!absl::IsInvalidArgument(file.status())) {
    return absl::FailedPreconditionError(
        fmt::format("Can't read the cluster config file: {}", MessageOf(file.status())));
  }
  return absl::InvalidArgumentError(
      fmt::format("Unrecoverable error: corrupted cluster config file \"{}\": {}",
                  context_.options().cluster_config_file, MessageOf(file.status())));
}

void StartupFile::SetFirstPrimary(PeerDirectory& peers) {
  if (file_ && file_->Myself().replica_of.empty() && context_.upstream.is_set()) {
    context_.node.replication_host().SetStartsAsReplica();
    context_.replication.SetFirstPrimary(context_.upstream.server().host,
                                         context_.upstream.server().port);
  }
  const cluster::NodeLine* const primary = file_ ? FirstPrimaryOf(*file_) : nullptr;
  if (primary == nullptr) return;
  const bool tls = context_.options().tls_replication;
  context_.node.replication_host().SetStartsAsReplica();
  context_.replication.ExpectPrimary(peers, primary->id.str());
  context_.replication.SetFirstPrimary(primary->ip.str(),
                                       tls ? primary->tls_port : primary->tcp_port);
}

// A node that had a role must give it up first: its shard would lose a copy, or its slots their owner.
absl::Status StartupFile::CheckEndpointOnly(NodeSlotKeys& keys) {
  if (!context_.options().endpoint_only) return absl::OkStatus();
  const auto refuse = [](std::string_view why) {
    return absl::FailedPreconditionError(fmt::format(
        "endpoint-only is set, but this node {}. Start it without the option and take it out of "
        "its shard, or give it an empty dir.",
        why));
  };
  if (file_ && !file_->Myself().slots.empty()) return refuse("owns slots");
  if (file_ && !file_->Myself().replica_of.empty()) return refuse("is a replica");
  LockSet tokens(context_.node.env().executor(), context_.state().partitions);
  tokens.Collect(EveryPartition(context_.state().shard_count));
  if (keys.KeyCount() > 0) return refuse("has keys");
  context_.state().log.Notice("This node is only an endpoint: it holds no data and does not vote.");
  return absl::OkStatus();
}

void StartupFile::HandleLostData(NodesFileSaver& saver) {
  if (!file_) return;
  const std::optional<TimeOffBus> away = TimeOffBusOf(*file_, context_.replication.stream().terms(),
                                                      config::LongNodeTimeout(context_.options()));
  if (!away) return;
  const Instant until = context_.Now() + away->span;
  context_.state().log.Warning(
      "This primary starts without its data, which its {} replicas may have: staying out of the "
      "cluster for {:.1f} s so that one of them can take over",
      away->replicas, static_cast<double>(away->span.ns) / 1e9);
  while (!context_.ended && context_.Now() < until) saver.AwaitProgress(until);
}

bool StartupFile::MayJoinWhileLoading() const {
  return file_ && file_->nodes.size() > 1 && !context_.options().cluster_old_bus &&
         !context_.options().endpoint_only && PeersKnowLoading(*file_);
}

// The file has the address of the last life. If clients cannot reach this node there any more, it names none until a peer has
// reached it; they then use the one that they came by.
void StartupFile::DropOldAddress() {
  if (!file_) return;
  const cluster::NodeId self = file_->Myself().id;
  cluster::IpText& ip = std::ranges::find(file_->nodes, self, &cluster::NodeLine::id)->ip;
  if (ip.empty()) return;
  const std::string address = AddressText(ip.view(), 0);
  const auto covers = [&](const std::string& word) {
    const std::string bound = BoundAddress(context_.node.env().network(), word, 0);
    return bound == address || bound == "0.0.0.0:0" || bound == "[::]:0";
  };
  // Only an address of this machine can be listened on.
  if (std::ranges::none_of(context_.options().bind, covers) ||
      absl::IsNotFound(context_.node.env().network().Listen(address, {}).status())) {
    ip = {};
  }
}

}  // namespace norn::net
