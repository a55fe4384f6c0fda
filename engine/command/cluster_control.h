#pragma once
// What commands ask of the cluster (CLUSTER, MIGRATE, INFO). Implemented by net's Cluster; an interface because commands stand
// below it on the ladder, and in plain words, because they stand below its types too. Null where cluster-enabled is no. All
// calls may come from any executor.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "engine/command/cluster_order.h"
#include "engine/session/peer_proof.h"
#include "engine/session/session.h"

namespace norn {

struct ClusterLinks {
  uint64_t count = 0;  // in both directions
  uint64_t buffer_bytes = 0;
};

class ClusterControl {
 public:
  virtual ~ClusterControl() = default;

  // A CLUSTER subcommand that only the cluster's own state decides (engine/cluster/commands/cluster_commands.h): exactly one reply, written
  // to `reply`. Runs at executor 0. `words` are the whole command. Parks. For subcommands that ask for keys (those of
  // Placement::kAllShards) the caller holds every token until it returns: what follows from them and needs tokens comes after.
  virtual void Run(ClusterOrder order, std::span<const std::string_view> words, Session& session,
                   ReplyWriter& reply) = 0;

  // Returns what logins of other nodes are checked against. Parks.
  virtual NodeKeys Keys() = 0;
  // Counts a refused link from that address for INFO, and logs it unless that was done lately. `why` holds no bytes of the peer.
  // Parks.
  virtual void NoteRefusedLink(std::string_view address, std::string_view why) = 0;

  // What is open of the cluster bus. Parks.
  virtual ClusterLinks Links() = 0;

  // The lines of INFO's section about the cluster, behind its first. Parks.
  virtual std::string Info() = 0;
  // The lines of CLUSTER INFO; empty until the node has joined. Parks.
  virtual std::string State() = 0;

  // Sends a message to the subscribers at other nodes: of all, or of the own shard (`sharded`). Never parks; messages of one
  // caller leave in order.
  virtual void Publish(bool sharded, std::string_view channel, std::string_view message) = 0;
};

}  // namespace norn
