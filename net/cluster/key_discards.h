#pragma once
// The target's side of key_moves.h: drops the copies of keys that the source still has.
//
// What the source sent over a connection that it has given up may arrive at any later time. Client ids tell which connection is older.
//
//   F1  After FENCE, no older connection brings a key of the slot, or fences it.
//   F2  DISCARD runs only on the connection of the last FENCE, and only if no key of the slot has come since. The source lists its
//       keys after FENCE, so none of them has moved here.
//   F3  Both are taken only from the node that owns the slot in this node's view.
//
// The fence of a slot belongs to whoever holds its token.

#include <map>
#include <vector>

#include "engine/cluster/commands/cluster_commands.h"
#include "net/cluster/migration_ground.h"

namespace norn::net {

class KeyDiscards {
 public:
  explicit KeyDiscards(MigrationGround& ground)
      : ground_(ground), fences_(ground.node.state(0).shard_count) {}

  // Runs SYNCSLOTS FENCE or DISCARD, with exactly one reply. False: it is another verb. Requires: a fiber of executor 0 that holds no
  // token. Parks.
  bool Run(const cluster::ClusterCall& call);
  // MigrationControl::AdmitKey. Any executor.
  bool AdmitKey(SlotId slot, ClientId client);

 private:
  struct SlotFence {
    ClientId client = {};
    bool may_discard = false;
  };

  std::map<SlotId, SlotFence>& FencesBeside(SlotId slot);
  // Both return the error; empty: there is none.
  std::string_view RunUnderToken(const cluster::ClusterCall& call, SlotId slot);
  std::string_view Discard(const cluster::ClusterCall& call, SlotId slot);

  MigrationGround& ground_;
  std::vector<std::map<SlotId, SlotFence>> fences_;  // by shard
};

}  // namespace norn::net
