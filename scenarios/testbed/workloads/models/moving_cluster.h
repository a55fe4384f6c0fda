#pragma once
// MovingCluster: a cluster with one replica a shard, whose slots a drill moves and whose primaries it replaces while its clients work.
// Keys are addressed by a few hash tags.

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/testbed/clients/router.h"
#include "scenarios/testbed/run/link.h"

namespace norn::scenarios::workloads {

class MovingCluster {
 public:
  // The connections of one client: by node, and those that Call uses.
  struct Links : std::vector<Link> {
    std::unique_ptr<Router> router;
    uint32_t deaths = 0;  // of all nodes, when the router last connected
  };

  MovingCluster(Site& site, size_t tags);

  static std::string Tag(size_t tag) { return fmt::format("{{t{}}}", tag); }
  // Returns connections that let all errors pass.
  Links NewLinks();
  size_t ReplicaOf(size_t tag) const { return shards_[owners_[tag]].replica; }
  size_t PrimaryOf(size_t tag) const { return shards_[owners_[tag]].primary; }

  // Runs a command on keys of one tag, and follows redirections. It waits while a primary is killed, so no write is lost.
  Reply Call(Links& links, size_t tag, const Words& command);
  // Runs `write` while no primary is killed, so that what it was acknowledged reaches the replicas.
  void BetweenKills(const std::function<void()>& write);
  // Sends a command without keys to any node. Returns nullopt if it failed during a failover.
  std::optional<Reply> AskAnyNode(Links& links, const Words& command);

  // One of these runs at a time. MoveSlot calls `between` before each key that it moves.
  void MoveSlot(size_t tag, bool by_key, const std::function<void()>& between);
  // Errors of AskAnyNode count again once every node answers `probe`, if there is one.
  void FailOver(size_t tag, bool kills, const Words& probe = {});
  void AwaitReplicas();

 private:
  struct ShardNodes {
    size_t primary;
    size_t replica;
  };

  uint32_t Deaths() const;
  // Waits until all nodes send clients to the owner of the tag's slot.
  void AwaitOwner(size_t tag);

  Site& site_;
  std::vector<ShardNodes> shards_;
  std::vector<size_t> owners_;  // the shard of each tag
  int calls_ = 0;               // under way
  bool killing_ = false;        // Call waits, and AskAnyNode leaves the victim out
  size_t victim_ = 0;
  std::multiset<size_t> asked_;  // the nodes that AskAnyNode waits for
  size_t failover_edges_ = 0;    // odd during a failover
};

}  // namespace norn::scenarios::workloads
