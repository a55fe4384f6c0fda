// What INFO and CLUSTER INFO report of the cluster.

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "engine/command/spread_control.h"
#include "net/cluster/cluster.h"
#include "net/wire/zero.h"

namespace norn::net {

ClusterLinks Cluster::Links() {
  ClusterLinks links;
  AtZero(node_.env().executor(), [&] { links = bus_.Totals(); });
  return links;
}

std::string Cluster::Info() {
  std::string info;
  AtZero(node_.env().executor(), [&] {
    if (member_ == nullptr) return;  // clients are let in a moment before
    info = migrations_.Info() + flight_.Info() + logins_.Info(bus_.CountLinksToRenew());
    info += discovery_.Info() + EndpointOnlyInfo() + steward_->Info();
    info += fmt::format("cluster_elections_won:{}\r\n", member_->election().won());
    info += node_.spread()->Info();
    if (options().cluster_single_shard) {
      info += fmt::format("cluster_single_shard:1\r\ncluster_follows_outside:{:d}\r\n",
                          upstream_.is_set());
    }
    if (more_info_) info += more_info_();
    const auto is_witness = [](const auto& entry) { return entry.second.told.witness; };
    if (const auto witnesses = std::ranges::count_if(member_->view().nodes(), is_witness)) {
      info += fmt::format("cluster_witness:{:d}\r\ncluster_witnesses:{}\r\n",
                          member_->options().witness, witnesses);
    }
    const Instant now = node_.env().clock().Now();
    const Instant until = member_->election().WritableUntil();
    if (member_->view().self().is_primary() && until != Instant::Never()) {
      info += fmt::format("cluster_lease_milliseconds:{}\r\n",
                          until > now ? (until - now).millis() : 0);
    }
  });
  return info;
}

std::string Cluster::State() {
  std::string lines;
  AtZero(node_.env().executor(), [&] {
    if (member_ != nullptr) lines = cluster::ClusterInfo(*member_, *this);
  });
  return lines;
}

}  // namespace norn::net
