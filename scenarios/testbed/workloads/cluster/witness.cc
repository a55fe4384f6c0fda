// One of a shard's two replicas leaves the cluster, and joins again without slots. When the primary then dies, the other replica must
// take over exactly if that node has `cluster-witness yes`: the three are the whole cluster.

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {

void WitnessVotes(Site& site) {
  const Duration settled = site.settings().node_timeout * 4 + Duration::Seconds(4);
  Link primary(site, 0);
  Link replica(site, 1);
  Link third(site, 2);
  AwaitReplica(site, 0, 1);
  const Words forget = {"CLUSTER", "FORGET", third.Call("CLUSTER MYID").text};
  third.Call("CLUSTER RESET HARD");
  primary.Call(forget);
  Link(site, 1, Link::Errors::kAllPass).Call(forget);  // it may have heard of it already
  const bool votes = !site.prng().OneIn(3);
  site.host(2).SetOption("cluster-witness", votes ? "yes" : "no");
  site.Kill(2);
  site.Start(2);
  primary.Call(Args("CLUSTER MEET {} {}", site.host(2).node()->ip(), kServerPort));
  site.Sleep(settled);
  // nodes.conf does not say which node is a witness, so a node that restarts has to learn it again.
  for (size_t node = 0; node < site.nodes(); ++node) {
    if (!site.prng().OneIn(3)) continue;
    site.Kill(node);
    site.Start(node);
    site.Sleep(settled);
  }
  const bool swapped = replica.Info("replication", "role") == "master";
  AwaitReplica(site, swapped ? 1 : 0, swapped ? 0 : 1);
  site.Kill(swapped ? 1 : 0);
  site.Sleep(settled);
  const bool took_over = (swapped ? primary : replica).Info("replication", "role") == "master";
  site.Judge(CheckId::kOptionsHold, took_over == votes ? ""
                                    : votes            ? "the replica is not elected with a witness"
                                                       : "a replica is elected by its own vote");
}

}  // namespace norn::scenarios::workloads
