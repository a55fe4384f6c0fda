// Options that change what a cluster does when it loses nodes or slots. The story draws them; the drill causes the loss, and expects what
// the drawn values promise.

#include <algorithm>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kRecoveryWithin = Duration::Seconds(20);

class ClusterOptionsDrill {
 public:
  explicit ClusterOptionsDrill(Site& site)
      : site_(site),
        layout_(site.settings().layout),
        migrates_(IsOn("cluster-allow-replica-migration", "yes")) {
    for (size_t node = layout_.shards; node < site.nodes(); ++node) {
      const size_t shard = layout_.ShardOf(static_cast<NodeNumber>(node));
      AwaitReplica(site, shard, node);
      if (shard == 0) replicas_.push_back(node);
    }
    site.Sleep(site.settings().node_timeout);
  }

  // Kills the first shard, or only its primary where replicas may not take over; the others serve as their options say.
  void LoseShard() {
    const bool stands_by = IsOn("cluster-replica-no-failover", "no");
    std::vector<size_t> victims = stands_by ? std::vector<size_t>() : replicas_;
    victims.push_back(0);
    for (const size_t node : victims) site_.Kill(node);
    site_.Sleep(site_.settings().node_timeout * 3 + Duration::Seconds(1));
    for (size_t i = 0; stands_by && i < replicas_.size(); ++i) {
      ExpectRole(replicas_[i], "slave", "cluster-replica-no-failover");
    }
    const bool down = IsOn("cluster-require-full-coverage", "yes");
    Expect("SET {}k v", !down);
    Expect("GET {}k", !down || IsOn("cluster-allow-reads-when-down", "no"));
    Expect("SPUBLISH {}c m", !down || IsOn("cluster-allow-pubsubshard-when-down", "yes"));
    for (const size_t node : victims) site_.Start(node);
    AwaitService();
  }

  // Moves all slots of the first shard away; its primary becomes a replica only where replicas may migrate.
  void DrainShard() {
    const cluster::SlotRange slots = layout_.SlotsOf(0);
    const std::string range = fmt::format("{} {}", slots.first.value, slots.last.value);
    Link target(site_, 1);
    if (site_.prng().OneIn(2)) {
      const std::string id = target.Call("CLUSTER MYID").text;
      Link(site_, 0).Call(Args("CLUSTER MIGRATESLOTS SLOTSRANGE {} NODE {}", range, id));
    } else {  // the former owner learns it from the bus
      target.Pipeline({Args("CLUSTER DELSLOTSRANGE {}", range),
                       Args("CLUSTER ADDSLOTSRANGE {}", range), Args("CLUSTER BUMPEPOCH")});
    }
    site_.Sleep(Duration::Seconds(3));
    ExpectRole(0, migrates_ ? "slave" : "master", "cluster-allow-replica-migration");
    AwaitService();
  }

  // Kills the replicas of the first shard; one of another shard replaces them where the options let it.
  void OrphanPrimary() {
    for (const size_t node : replicas_) site_.Kill(node);
    site_.Sleep(site_.settings().node_timeout * 3 + Duration::Seconds(8));
    const size_t barrier = std::stoul(site_.Option("cluster-migration-barrier", "1"));
    const bool expected = migrates_ && layout_.replicas > barrier;
    const bool adopted = Link(site_, 0).Info("replication", "connected_slaves") != "0";
    site_.Judge(CheckId::kOptionsHold,
                adopted == expected ? ""
                : adopted           ? "a replica migrated although the options forbid it"
                                    : "no spare replica migrated to a primary without replicas");
  }

 private:
  bool IsOn(std::string_view option, std::string_view by_default) const {
    return site_.Option(option, by_default) == "yes";
  }

  void ExpectRole(size_t node, std::string_view role, std::string_view option) {
    const std::string found = Link(site_, node).Info("replication", "role");
    site_.Judge(
        CheckId::kOptionsHold,
        found == role ? "" : fmt::format("node{} has role {} in spite of {}", node, found, option));
  }

  // Sends a command about its own slots to the primary of the second shard.
  void Expect(std::string_view pattern, bool served) {
    const Words command = SplitArgs(fmt::format(fmt::runtime(pattern), site_.TagOf(1)));
    site_.SetCause(1, "CLUSTERDOWN", !served);
    for (Link& link : LinksToEveryThread(site_, 1)) {
      const bool refused = link.Call(command).IsError();
      site_.Judge(CheckId::kOptionsHold,
                  served || refused ? "" : Shown(command) + " runs while the cluster is down");
    }
    site_.SetCause(1, "CLUSTERDOWN", false);
  }

  // Waits until no node refuses a write, and one node accepts it, for a key of each shard.
  void AwaitService() {
    std::vector<Link> links;
    for (size_t node = 0; node < site_.nodes(); ++node) {
      links.emplace_back(site_, node, Link::Errors::kAllPass);
    }
    for (size_t shard = 0; shard < layout_.shards; ++shard) {
      const Words write = Args("SET {}k v", site_.TagOf(shard));
      site_.Await(CheckId::kErrorsJustified, kRecoveryWithin, [&] {
        bool accepted = false;
        for (Link& link : links) {
          const Reply reply = link.Call(write);
          accepted |= !reply.IsError();
          if (!reply.IsError() || ErrorCode(reply.text) == "MOVED") continue;
          return fmt::format("all nodes run, and node{} replies {}", link.node(), reply.text);
        }
        return accepted ? "" : "all nodes redirect " + Shown(write);
      });
    }
  }

  Site& site_;
  const ClusterLayout layout_;
  const bool migrates_;
  std::vector<size_t> replicas_;  // of the first shard
};

}  // namespace

// Roles are no longer those of the layout after a loss, so there is one loss whatever the rounds.
void ClusterOptions(Site& site) {
  ClusterOptionsDrill drill(site);
  const uint64_t event = site.prng().Below(6);
  if (event < 3) drill.LoseShard();
  if (event == 3 || event == 4) drill.DrainShard();
  if (event == 5) drill.OrphanPrimary();
}

}  // namespace norn::scenarios::workloads
