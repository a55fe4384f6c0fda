#pragma once
// Injects the faults of a sweep into a served cluster.
//
// No fault edits data. To lose a write, it delays what makes the write durable, and crashes the primary once the node has replied:
//
//   delay replication --> the write runs --> reply --> crash, failover --> the client gets the reply
//
// The delay ends by itself. So a node that waits for its replica or its disk replies a little later, and loses nothing.

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "faults/wires.h"
#include "scenarios/tools/serve/fault_points.h"
#include "scenarios/tools/serve/served_cluster.h"

namespace norn::scenarios {

class CommandFaults {
 public:
  // Keeps both references.
  CommandFaults(ServedCluster& cluster, faults::Wires& wires) : cluster_(cluster), wires_(wires) {}

  // Sets the trap for that point.
  void Set(const FaultPoint& point);

 private:
  // Begins some work, and returns what tells its end; null if it is done already.
  using Step = std::function<OrderPending()>;
  using Steps = std::vector<Step>;
  // The shard that a fault has struck.
  struct Victim;
  using VictimPtr = std::shared_ptr<Victim>;

  Steps StepsOf(const FaultPoint& point, const VictimPtr& victim);
  VictimPtr VictimOf(size_t node) const;

  // Waits until the cluster is settled, or a failover would be over.
  Step Settle();
  // Waits until a crash would lose no earlier write.
  Step MakeDurable(const VictimPtr& victim);
  // Delays replication; in a shard without replicas, the disk's syncs.
  Step DelayDurability(const VictimPtr& victim);
  // Sets a trap that crashes and replaces the primary before the client gets the reply to that command.
  Step CrashAtReply(const FaultPoint& point, uint64_t number, const VictimPtr& victim);
  // Spares idle clients the connection error that would hide the loss, where their port also leads to the next primary.
  Step KeepConnections(const VictimPtr& victim);
  Step Crash(const VictimPtr& victim, sim::UnsyncedFate unsynced);
  // Keeps the replicas from taking over for the fault's time, while clients go on.
  Step BeginOutage(const VictimPtr& victim);
  // Blocks all traffic from other nodes to the primary, until it has stopped waiting for its replicas.
  Step BlockConfirmations(const VictimPtr& victim);
  // Promotes a replica that lacks the write, as an operator does where no majority is left to elect one.
  Step PromoteUnelected(const VictimPtr& victim);
  // Lets a replica take over if one can, restarts the primary, and waits until writes are taken.
  Step Recover(const VictimPtr& victim);

  void Block(Victim& victim, const std::vector<size_t>& others);
  void EndDelay(Victim& victim);

  ServedCluster& cluster_;
  faults::Wires& wires_;
};

}  // namespace norn::scenarios
