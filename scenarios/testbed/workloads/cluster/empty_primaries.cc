// Primaries restart without their data when no replica can be elected. No replica that answers may lose its copy.

#include <string>
#include <vector>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

class EmptyPrimariesDrill {
 public:
  explicit EmptyPrimariesDrill(Site& site) : site_(site), layout_(site.settings().layout) {
    site_.Sleep(Duration::Seconds(2));  // until there is a voter table
    for (size_t shard = 0; shard < Shards(); ++shard) {
      Link(site_, shard).Call(Args("SET {} kept", site_.TagOf(shard)));
      AwaitReplica(site_, shard, ReplicaOf(shard));
    }
  }

  // The replicas are no majority until the primaries are back.
  void AllPrimaries() {
    for (size_t shard = 0; shard < Shards(); ++shard) site_.Kill(shard);
    site_.Together(Shards(), [&](size_t shard) { site_.Start(shard); });
    for (size_t shard = 0; shard < Shards(); ++shard) AwaitReply(shard, "kept");
  }

  void OldSnapshots() {
    for (size_t shard = 0; shard < Shards(); ++shard) {
      Link(site_, shard)
          .Pipeline({Args("SET {} old", site_.TagOf(shard)),
                     {"SAVE"},
                     Args("SET {} kept", site_.TagOf(shard))});
      AwaitReplica(site_, shard, ReplicaOf(shard));
    }
    site_.Sleep(Duration::Millis(200));  // a replica tells the offset of its last step
    AllPrimaries();
  }

  void ReplicaMayNotStand() {
    Link replica(site_, ReplicaOf(0));
    replica.Call("CONFIG SET cluster-replica-no-failover yes");
    Restart(0);
    site_.Sleep(Duration::Seconds(15));
    const Reply reply = Link(site_, 0, Link::Errors::kAllPass).Call(Get(0));
    site_.Judge(CheckId::kRepliesTrue, reply.IsError() ? "" : "the empty primary serves");
    replica.Call("CLUSTER FAILOVER FORCE");
    AwaitReply(0, "kept");
  }

  // For less than the empty primary waits.
  void ReplicaIsAway() {
    Isolate(ReplicaOf(0), true);
    Restart(0);
    site_.Sleep(Duration::Millis(site_.prng().Between(500, 7000)));
    Isolate(ReplicaOf(0), false);
    AwaitReply(0, "kept");
  }

  // Nobody has data, or only a member that never returns.
  void ShardStartsAgain() {
    site_.Kill(ReplicaOf(0));
    Restart(0);
    if (site_.prng().OneIn(2)) site_.Start(ReplicaOf(0));
    AwaitReply(0, "");
  }

 private:
  size_t Shards() const { return static_cast<size_t>(layout_.shards); }
  Words Get(size_t shard) const { return {"GET", site_.TagOf(shard)}; }

  size_t ReplicaOf(size_t shard) const {
    size_t node = Shards();
    while (static_cast<size_t>(layout_.ShardOf(static_cast<NodeNumber>(node))) != shard) ++node;
    return node;
  }

  void Restart(size_t node) {
    site_.Kill(node);
    site_.Start(node);
  }

  void Isolate(size_t node, bool cut) {
    for (size_t other = 0; other < site_.nodes(); ++other) {
      if (other == node) continue;
      site_.Block(node, other, cut);
      site_.Block(other, node, cut);
    }
  }

  // The first reply of a member that is no error must be this one.
  void AwaitReply(size_t shard, const std::string& wanted) {
    site_.Await(CheckId::kOptionsHold, Duration::Seconds(20), [&] {
      for (const size_t node : {shard, ReplicaOf(shard)}) {
        if (!site_.host(node).serving()) continue;
        const Reply reply = Link(site_, node, Link::Errors::kAllPass).Call(Get(shard));
        if (reply.IsError()) continue;
        site_.Judge(CheckId::kRepliesTrue,
                    reply.text == wanted
                        ? ""
                        : fmt::format("node{} has \"{}\", not \"{}\"", node, reply.text, wanted));
        return std::string();
      }
      return fmt::format("shard {} is not served: {}", shard, site_.host(shard).LastWords());
    });
  }

  Site& site_;
  const ClusterLayout layout_;
};

}  // namespace

void EmptyPrimaries(Site& site) {
  EmptyPrimariesDrill drill(site);
  const uint64_t story = site.prng().Below(5);
  if (story == 0) drill.AllPrimaries();
  if (story == 1) drill.ReplicaMayNotStand();
  if (story == 2) drill.ReplicaIsAway();
  if (story == 3) drill.ShardStartsAgain();
  if (story == 4) drill.OldSnapshots();
}

}  // namespace norn::scenarios::workloads
