#pragma once
// Which node does what: replicas, witnesses, the members of new shards, and how a role passes from one node to another.
//
//   R1  A role passes in this order: the new node copies the shard, takes over if the old one is the primary, and then the old one
//       leaves. So a shard never has fewer copies for it.
//   R2  Only a drain or a failure may leave a shard in fewer zones, or on fewer hosts, than before.
//   R3  A new shard has its replicas before it gets a slot.
//   R4  A failover that spreads primaries lowers the sum of the squares of the zones' votes, or keeps it and lowers that of the
//       hosts' votes. So there is a last one.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/elastic/demand.h"
#include "engine/elastic/failure_domains.h"
#include "engine/elastic/fleet.h"
#include "engine/elastic/round.h"

namespace norn::elastic {

// Counts witnesses, readers, replicas that an operator has added, and a node with which zones and hosts can be put right.
ExtraNodes CountExtraNodes(const Round& round, const Demand& demand);

// Its methods hand out the spare nodes, so the order of the calls is their priority.
class Roles {
 public:
  // Both outlive it. Requires: SizeFleet has run.
  Roles(Round& round, const Demand& demand);

  // Gives shards the replicas that they lack.
  void Heal();
  // Prepares the new shards that the demand asks for, and returns the primaries of those that may get slots now.
  Nodes FormShards();
  void AppointWitness();
  // Hands on the roles of nodes that leave, puts zones and hosts right, and removes replicas that are too many.
  void Tidy();
  void SpreadPrimaries();

 private:
  // Removes a spare node from the pool and returns it, one outside `taken` if there is one. Null: there is none.
  const NodeFacts* TakeSpare(const Domains& taken);
  bool HasSpareOutside(const Domains& taken) const;
  // Tells whether to wait a moment for a node in another zone or on another host, instead of taking a spare one.
  bool AwaitsOtherDomain(const Domains& taken, const std::string& purpose);
  const NodeFacts* TakeWitness();
  void Follow(const NodeFacts& node, const NodeFacts& primary, State state, const std::string& why);
  void SayShortage(State state, const std::string& what);
  void HealShard(const Shard& shard);
  void FreeWitnesses(const Nodes& witnesses, bool keeps_another);

  bool IsSound(const Shard& empty) const;
  bool FormShard();
  void TopUp(const Shard& empty);
  void Dissolve(const Shard& empty, bool at_once);

  Nodes Staying(const Shard& shard) const;
  bool SeeksNode(const Shard& shard) const;
  bool HandOver(const Shard& shard);
  void RemoveSurplus(const Shard& shard);
  void Rehouse(const Shard& shard);
  void ReplaceOneReplica(const Shard& shard, Nodes staying);
  void TradeDomains(const Domains& unwanted);
  void Promote(const NodeFacts& node, const Shard& shard, State state, const std::string& why);

  Round& round_;
  const Demand& demand_;
  Nodes pool_;            // spare nodes, by number
  Nodes read_only_pool_;  // spare nodes that may not take over
  bool short_of_nodes_ = false;
  std::map<std::string, uint32_t> primaries_;  // by zone
};

}  // namespace norn::elastic
