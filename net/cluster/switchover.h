#pragma once
// Switchover: FAILOVER TO at the primary of a single shard. The shard and its standby exchange their roles without losing a write.
//
//   1  The target must be an endpoint whose shard streams from this node, and every replica must be linked.
//   2  Writes are held until they are committed, and the standby and every replica have them.
//   3  The address is stored, and every replica links again, and so stores it too (U1 of upstream.h).
//   4  This node follows the target, and asks it to take over (Replication::TakeOver).
//
//   W1  No member can take writes once step 4 has begun: whichever leads has the address.
//   W2  Only the run that stored the address takes it back, and only before step 4. Behind a relay, no error proves that the target
//       has not taken over.
//   W3  A later run finishes the switchover from step 3, because its node may have got the address before the others.
//   W4  A shard that hands over never takes over, so two requests cannot cross.
//
// One object serves one command, on a fiber of executor 0.

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/command/replication_control.h"
#include "net/cluster/upstream.h"
#include "net/replication/terms_probe.h"

namespace norn::net {

class Switchover {
 public:
  struct Parts {
    Node& node;
    TlsEndpoint& tls;
    Replication& replication;
    SlotMigrationHost& cluster;
    Upstream& upstream;
  };

  // Requires that the request names a target.
  Switchover(const Parts& parts, const FailoverRequest& request);

  // Returns the reply's line. Parks.
  std::string Run();

 private:
  // Each of these returns why the switchover cannot go on; empty if it can.
  // Steps 1 to 3. After an error the shard takes writes again, unless it has failed over.
  std::string Begin(const ToldTerms& target);
  std::string HoldAndStore(const TermHistory& standby);
  std::string AwaitStandby(std::string_view standby);
  std::string AwaitReplicas();
  std::string RelinkReplicas();
  // Polls until `obstacle` returns nothing, and gives up at the deadline or when this node stops leading.
  std::string Await(absl::FunctionRef<std::string()> obstacle);
  // Names a member that is not linked, or has not acknowledged `offset`.
  std::string MissingReplica(StreamOffset offset);

  void TakeAddressBack();
  // Step 4, and the wait for its result. Returns the reply's line.
  std::string Follow();
  Instant Now() const { return parts_.node.env().clock().Now(); }
  const UpstreamRecord& record() const { return parts_.replication.upstream().record(); }

  const Parts parts_;
  const config::ReplicaOf target_;
  const Duration timeout_;
  Instant deadline_;
};

}  // namespace norn::net
