// What operators do to a shard with synchronous replication: they force a failover, and they mix releases.

#include <set>

#include "scenarios/testbed/operations/steps/true_state.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/sync/sync_shard.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kHeardWithin = Duration::Seconds(10);

void ExpectReplyWith(Site& site, const Reply& reply, std::string_view part) {
  const bool has = FlatReply(reply).find(part) != std::string::npos;
  site.Judge(CheckId::kOptionsHold,
             has ? "" : fmt::format("the reply {} lacks \"{}\"", FlatReply(reply), part));
}

// A node that speaks the bus of Redis 6 stands for every release that does not know in-sync sets.
class OldNodesDrill {
 public:
  explicit OldNodesDrill(Site& site) : site_(site), shard_(site), replica_(shard_.replicas()[0]) {
    while (site.settings().layout.ShardOf(static_cast<NodeNumber>(changing_)) == 0) --changing_;
    shard_.AwaitSet(0, 1);
    shard_.Append(0);
  }

  // A node goes back while the option is on, and another time while it is off.
  void DownAndUp() {
    const std::string read = "GET " + site_.TagOf(0);
    SetOld(true);
    shard_.AwaitField(0, "sync_state", "old-nodes");
    ExpectReplyWith(site_, shard_.Call(0, read),
                    "-CLUSTERDOWN Synchronous replication needs every");
    site_.Judge(CheckId::kOptionsHold, shard_.TryAppend(0, Duration::Seconds(1))
                                           ? "a write passed beside an old node"
                                           : "");
    SetOld(false);
    shard_.AwaitSet(0, 1);
    Switch("0");
    site_.Sleep(Duration::Seconds(1));
    SetOld(true);
    AwaitHeard(/*old=*/true);
    ExpectReplyWith(site_, shard_.Call(0, "CONFIG SET target-sync-replicas 1"),
                    "every node of the cluster to be norn");
    shard_.Append(0);
    SetOld(false);
    AwaitHeard(/*old=*/false);
    Switch("1");
    shard_.AwaitSet(0, 1);
    shard_.Append(0);
    site_.Kill(0);
  }

  // S2: beside an old node elections know no sets, so a replica wins that was removed without hearing of it.
  void OutsiderWins() {
    shard_.Cut(0, replica_);
    shard_.Append(0);
    SetOld(true);
    shard_.AwaitField(0, "sync_state", "old-nodes");
    site_.Kill(0);
    shard_.AwaitField(replica_, "role", "master");
    shard_.Audit();
    SetOld(false);
  }

  void Recover() { shard_.Recover(); }

 private:
  void SetOld(bool old) {
    site_.Terminate(changing_);
    site_.host(changing_).SetOption("target-sync-replicas", "0");
    site_.host(changing_).SetOption("cluster-old-bus", old ? "yes" : "no");
    site_.Start(changing_);
  }

  // Waits until the other nodes have had a message of the restarted one. A partition can delay that beyond a node timeout.
  void AwaitHeard(bool old) {
    site_.Sleep(site_.settings().node_timeout);
    site_.Await(CheckId::kOptionsHold, kHeardWithin, [&]() -> std::string {
      const NodeView* const restarted = RunningView(site_, changing_);
      for (size_t node = 0; node < site_.nodes(); ++node) {
        if (node == changing_) continue;
        const NodeView* const view = RunningView(site_, node);
        if (restarted == nullptr || view == nullptr ||
            (view->nodes().at(restarted->self().id).told.norn_level == 0) != old)
          return fmt::format("node{} has not heard node{} since its restart", node, changing_);
      }
      return "";
    });
  }

  void Switch(const std::string& value) {
    for (size_t node = 0; node < site_.nodes(); ++node) {
      shard_.Configure(node, "target-sync-replicas", value);
    }
  }

  Site& site_;
  SyncShard shard_;
  const size_t replica_;
  size_t changing_ = site_.nodes() - 1;  // a replica of another shard
};

// Each ballot raises the epoch and makes its node sync a file, and an outsider cannot win one.
void ExpectFewBallots(Site& site, SyncShard& shard, size_t outsider) {
  Link link = shard.Connect(outsider);
  std::set<std::string> epochs;
  for (int look = 0; look < 20; ++look) {
    site.Sleep(Duration::Millis(500));
    const std::string info = link.Call("CLUSTER INFO").text;
    const size_t at = info.find("cluster_current_epoch:");
    epochs.insert(info.substr(at, info.find('\r', at) - at));
  }
  site.Judge(
      CheckId::kOptionsHold,
      epochs.size() <= 7 ? "" : fmt::format("an outsider saw {} epochs in 10 s", epochs.size()));
}

}  // namespace

void SyncOldNodes(Site& site) {
  OldNodesDrill drill(site);
  if (site.prng().OneIn(2)) {
    drill.DownAndUp();
  } else {
    drill.OutsiderWins();
  }
  drill.Recover();
}

// A replica that was removed from the set is ordered to take over. It may do so only after a reply that warns, it loses only what it
// lacked, and that never returns: not with the old primary, and not when that leads again.
void SyncForced(Site& site) {
  SyncShard shard(site);
  const size_t replica = shard.replicas()[0];
  const std::string lacked = site.TagOf(0) + "lacked";
  const auto expect_lost = [&](size_t node) {
    shard.AwaitField(node, "sync_state", "ok");
    const std::string found = FlatReply(shard.Call(node, "GET " + lacked));
    site.Judge(CheckId::kRepliesTrue,
               found == "(nil)" ? "" : fmt::format("node{} has a lost write: {}", node, found));
    shard.Append(node);
    shard.Audit();
  };
  shard.AwaitSet(0, 1);
  shard.Append(0);
  shard.Cut(0, replica);
  ExpectReplyWith(site, shard.Call(0, "SET " + lacked + " v"), "OK");
  const std::string_view mode = site.Pick({"FORCE", "TAKEOVER"});
  const uint64_t fate = site.prng().Below(mode == "FORCE" ? 2 : 3);  // the third: it serves on
  if (fate == 0) site.Kill(0);
  if (fate == 1) shard.Isolate(0);
  if (fate == 0 && mode == "FORCE") ExpectFewBallots(site, shard, replica);
  bool warned = false;
  site.Await(CheckId::kOptionsHold, Duration::Seconds(20), [&] {
    const Reply reply = shard.Call(replica, fmt::format("CLUSTER FAILOVER {}", mode));
    warned |= reply.text.find("may lack acknowledged writes") != std::string::npos;
    site.Sleep(site.settings().node_timeout);
    return shard.Field(replica, "role") == "master" ? "" : "it does not lead: " + reply.text;
  });
  site.Judge(CheckId::kOptionsHold, warned ? "" : "an outsider took over without a warning");
  expect_lost(replica);
  // What the old primary sent meanwhile must not reach the replica's data either.
  shard.Recover();
  shard.AwaitSet(replica, 1);
  expect_lost(replica);
  shard.HandOver(0);
  expect_lost(0);
}

}  // namespace norn::scenarios::workloads
