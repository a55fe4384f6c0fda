#pragma once
// A durable copy is deleted only after the copy that replaces it is durable. Slot moves and the removal of nodes wait for this.
//
//     CLUSTER SYNCSLOTS PERSIST scope offset age-ms    --->   starts a save, or syncs the log
//                                                      <---   SAVING | BLOCKED | DURABLE, and the replication offset
//
// The request is repeated on one connection until the reply is DURABLE. `scope` is ALL or a slot migration's name for all data, and
// IMPORTS for keys that came by slot moves. A replica first catches up to `offset`, which its primary has replied.
//
//   V1  A whole-slot move pauses its clients only after the target's shard has saved the copy. Writes go on meanwhile; the target's log
//       is synced before it takes the slots, and its snapshot is saved again soon after.
//   V2  A key-by-key move cannot wait for a snapshot for each key or slot. The target saves before it takes a slot, or soon after if it has
//       just saved, and the source does not replace its snapshot before that. If the target cannot confirm it, the source keeps
//       the old file aside.
//   V3  A source with a log deletes a key only after the target has synced its own log (SYNCSLOTS SYNCLOG).
//   V4  A replica with files leaves at the controller's request only after the other members have saved. However a member has left, the
//       others save soon.
//   V5  A source deletes a key only after the target's replicas have it (SYNCSLOTS SYNCREPLICAS). The source's clients wait meanwhile, so
//       a replica that is late is given up for a few seconds.
//
// A node without save points and log replies DURABLE at once. Executor 0.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/cluster/commands/cluster_commands.h"
#include "net/migration/migration_context.h"
#include "net/wire/resp_client.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

// The errors of SYNCSLOTS by which a target says that it cannot keep what it was sent.
inline constexpr std::string_view kTargetNotPrimary = "ERR this node is not a primary";
inline constexpr std::string_view kTargetMayBeReplaced = "ERR this node may have been replaced";

// Has a primary and its healthy replicas, except this node, make their data durable.
class PersistRequest {
 public:
  // `since`: when the first keys left for that shard (scope IMPORTS).
  PersistRequest(MigrationContext& context, TlsEndpoint& tls, const cluster::NodeId& primary,
                 std::string scope, Instant since = Instant::Never());

  // Asks once, and returns whether all have confirmed. Unimplemented: the primary is a server that cannot be asked. Other errors:
  // it does not answer, or a member cannot save. A replica that does not answer is skipped. Parks.
  absl::StatusOr<bool> Poll(Duration timeout);
  const cluster::NodeId& primary() const { return primary_.id; }
  // A member's save was waiting for another shard at the last poll.
  bool blocked() const { return blocked_; }

 private:
  struct Peer {
    cluster::NodeId id;
    RespClient client = {};
    bool done = false;
  };

  absl::Status Connect(Peer& peer, Instant deadline);
  absl::Status Ask(Peer& peer, Duration timeout);

  MigrationContext& context_;
  TlsEndpoint& tls_;
  const std::string scope_;
  const Instant since_;
  Peer primary_;
  std::deque<Peer> replicas_;
  std::optional<StreamOffset> offset_;  // from the primary's first reply
  bool blocked_ = false;
};

class MoveDurability {
 public:
  MoveDurability(MigrationContext& context, TlsEndpoint& tls);

  // Handle these SYNCSLOTS, with exactly one reply. `importing`: a whole-slot move to this node is in progress. They park.
  void OnPersist(const cluster::ClusterCall& call, bool importing);
  void OnSyncLog(const cluster::ClusterCall& call);
  void OnSyncReplicas(const cluster::ClusterCall& call);
  // Call before a client's valid SETSLOT runs. False: an error reply has been written. Requires: no token is held. Parks.
  bool SaveBeforeSetSlot(const cluster::ClusterCall& call);
  // Neither parks.
  void OnRoutes();
  void Tick();
  // V4. Returns why this replica must stay for now; empty: it may leave. Parks.
  std::string WhyNotLeave();

 private:
  // A node to which keys have moved that this node's snapshot may still have.
  struct Receiver {
    Instant since;      // the oldest move that is not confirmed
    Instant last_open;  // a slot was migrating to it
    bool kept_aside = false;
  };

  void NoteReceivers();
  // Whether the snapshot file may be replaced without keeping it aside. Parks.
  bool GuardSnapshot(const std::function<bool()>& cancelled);
  absl::Status Confirm(const cluster::NodeId& receiver, const std::function<bool()>& cancelled);
  absl::Status AwaitReceiver(PersistRequest& request, const std::function<bool()>& cancelled);
  void ConfirmFinishedMoves();
  Persistence& persistence() { return context_.persistence(); }

  MigrationContext& context_;
  TlsEndpoint& tls_;
  std::map<cluster::NodeId, Receiver> receivers_;
  bool guarding_ = false;  // a snapshot is written, and waits for receivers
  bool confirming_ = false;
  Instant confirm_at_ = Instant::Past();
  Instant awaited_until_ = Instant::Past();         // another node is waiting for this node's save
  Instant awaits_replicas_from_ = Instant::Past();  // V5
  size_t importing_slots_ = 0;
  cluster::ClusterShardId shard_;
  size_t shard_members_ = 0;
  std::optional<PersistRequest> leave_;
  Instant leave_expires_ = Instant::Past();
};

}  // namespace norn::net
