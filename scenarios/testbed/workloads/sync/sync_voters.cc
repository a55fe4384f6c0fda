// CLUSTER FORGET and TAKEOVER: the voters change only by agreement, or after an operator has overruled them.

#include <string>
#include <vector>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/sync/sync_shard.h"

namespace norn::scenarios::workloads {
namespace {

class VotersDrill {
 public:
  explicit VotersDrill(Site& site) : site_(site), shard_(site) {
    shard_.AwaitSet(0, shard_.replicas().size());
    shard_.Append(0);
    for (size_t node = 0; node < site.nodes(); ++node) {
      ids_.push_back(shard_.Call(node, "CLUSTER MYID").text);
    }
    site_.Sleep(Duration::Seconds(2));  // until the voter table has them all
  }

  // A primary that is cut off is told to forget some nodes, or all. It must not serve beside its successor.
  void ForgetsWhileCutOff() {
    shard_.Isolate(0);
    const bool all = site_.prng().OneIn(2);
    for (size_t node = 1; node < site_.nodes(); ++node) {
      if (all || site_.prng().OneIn(2)) Forget(0, node);
    }
    if (site_.prng().OneIn(3)) shard_.Call(0, "CONFIG SET target-sync-replicas 0");
    size_t successor = 0;
    site_.Await(CheckId::kOptionsHold, Duration::Seconds(20), [&] {
      for (const size_t node : shard_.replicas()) {
        if (shard_.Field(node, "role") == "master") successor = node;
      }
      return successor != 0 ? "" : "no replica takes over";
    });
    shard_.Append(successor);
    if (site_.prng().OneIn(3)) shard_.Call(0, "CONFIG SET cluster-node-timeout 900");
    for (int look = 0; look < 8; ++look) {
      site_.Sleep(Duration::Millis(400));
      shard_.TryAppend(0, Duration::Millis(200));
      shard_.Audit();
    }
  }

  // One member of the shard is all that is left. It serves after TAKEOVER and FORGET, in either order, and not before.
  void LastNodeTakesOver() {
    const size_t last = site_.prng().OneIn(2) ? 0 : shard_.replicas()[0];
    shard_.Isolate(last);
    for (size_t node = 0; node < site_.nodes(); ++node) {
      if (node != last) site_.Kill(node);
    }
    if (site_.prng().OneIn(2)) shard_.Isolate(last, false);  // its connections are refused
    site_.Sleep(site_.settings().node_timeout * 2);
    if (site_.prng().OneIn(2)) ForgetOthers(last);
    const bool wrote = shard_.TryAppend(last, site_.settings().node_timeout);
    site_.Judge(CheckId::kOptionsHold, wrote ? "a minority commits without TAKEOVER" : "");
    const Reply reply = shard_.Call(last, "CLUSTER FAILOVER TAKEOVER");
    site_.Judge(CheckId::kOptionsHold, reply.IsError() ? reply.text : "");
    ForgetOthers(last);
    AwaitServing(last);
  }

  // Replicas that run are forgotten faster than the voter table would follow by itself.
  void Shrinks() {
    for (const size_t node : shard_.replicas()) Forget(0, node);
    for (const size_t node : shard_.replicas()) site_.Kill(node);
    AwaitServing(0);
  }

 private:
  void Forget(size_t at, size_t node) { shard_.Call(at, "CLUSTER FORGET " + ids_[node]); }

  void ForgetOthers(size_t at) {
    for (size_t node = 0; node < site_.nodes(); ++node) {
      if (node != at) Forget(at, node);
    }
  }

  void AwaitServing(size_t node) {
    site_.Await(CheckId::kOptionsHold, Duration::Seconds(20), [&] {
      const bool serves = shard_.TryAppend(node, Duration::Seconds(1)) && shard_.Audit();
      return serves ? "" : "the shard is not served: " + site_.host(node).LastWords();
    });
  }

  Site& site_;
  SyncShard shard_;
  std::vector<std::string> ids_;
};

}  // namespace

void SyncVoters(Site& site) {
  VotersDrill drill(site);
  const uint64_t story = site.prng().Below(4);
  if (story <= 1) drill.ForgetsWhileCutOff();
  if (story == 2) drill.LastNodeTakesOver();
  if (story == 3) drill.Shrinks();
}

}  // namespace norn::scenarios::workloads
