#pragma once
// The operator's commands that override a rule of the cluster, and for how long each does.
//
//   CLUSTER ...              allows                                 until
//   FAILOVER TAKEOVER        the node one promotion without votes   the reply
//   FAILOVER FORCE           the node one promotion with less data  the manual failover times out
//   MEET                     the node to know that forgotten node   the handshake times out
//   ADDSLOTS, SETSLOT NODE   those slots a second primary           at most one primary claims them
//
// An allowance begins when the command is sent, and a refusal ends it. Without a reply the command may still run while its node lives.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "scenarios/testbed/checkers/cluster/seen_cluster.h"

namespace norn::scenarios {

class OperatorCommands {
 public:
  using Id = uint64_t;

  explicit OperatorCommands(const SeenCluster& seen) : seen_(seen) {}

  // Takes any command; most allow nothing.
  Id Sent(NodeNumber node, const std::vector<std::string>& arguments);
  void Accepted(Id id);
  void Refused(Id id) { commands_.erase(id); }

  void Promoted(NodeNumber node);
  void Died(NodeNumber node);
  // Ends the allowances for slots that have one primary again. Call when a node has changed.
  void SettleSlots();

  bool AllowsTakeover(NodeNumber node) const { return Allows(node, Kind::kTakeover); }
  bool AllowsLessData(NodeNumber node) const { return Allows(node, Kind::kForce); }
  std::vector<cluster::NodeId> NodesToMeet(NodeNumber node) const;
  cluster::SlotSet AssignedSlots() const;

 private:
  enum class Kind : uint8_t { kTakeover, kForce, kMeet, kAssign };
  struct Command {
    Kind kind;
    NodeNumber node = 0;
    std::string ip = {};          // kMeet
    cluster::SlotSet slots = {};  // kAssign
    int64_t until_ns = kNeverNs;  // known with the reply
  };

  bool IsInEffect(const Command& command, NodeNumber node, Kind kind) const;
  bool Allows(NodeNumber node, Kind kind) const;
  bool HasTwoClaimants(const cluster::SlotSet& slots) const;

  const SeenCluster& seen_;
  std::map<Id, Command> commands_;
  Id last_id_ = 0;
};

}  // namespace norn::scenarios
