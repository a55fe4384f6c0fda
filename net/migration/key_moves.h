#pragma once
// The source's side of slots that move key by key (MIGRATE): ensures that each key is on only one node.
//
// The problem. MIGRATE restores a key at the target and then deletes it here. If the reply is lost or this node crashes in between, both
// have the key. The copy here is served while it exists; once a client has deleted it, -ASK leads to the stale one.
//
// The design. Such a key is "in doubt": after a failed MIGRATE the keys that it sent, and after a failover or restart all keys of the
// slots that were open. Nothing is stored for that. The source resolves ("settles") a doubt by having the target drop its copies.
//
//     source                                          target (key_discards.h)
//     SYNCSLOTS FENCE source slot              --->   takes no more keys of the slot from older connections
//     lists the keys in doubt that it has
//     SYNCSLOTS RECONCILE source slot db keys  --->   deletes them, and commits that
//
//   M1  A key in doubt is read here, and is not written: both copies stay equal. No client is sent to the target for it.
//       Such a read can miss a write of M5, so synchronous replication refuses it.
//   M2  Only a key that exists here is discarded there, and only by a primary that holds the lease and whose data is committed.
//   M3  MIGRATE settles its slot before it sends a key.
//   M4  A target that cannot take part (Valkey, a user without permission) ends the doubt, with a warning.
//   M5  After a failover or restart this node may have keys again that had left, and a script may reach a key in doubt at the target
//       without declaring it. So this node deletes its own copy of each key that clients have written at the target (F4).
//   M6  A primary that may have been replaced confirms no step of a move, since its successor may have had the target drop keys. MIGRATE
//       keeps its keys, and the slot is neither reported as empty nor given away. The target checks as well (F5).
//   M7  When new keys of a slot begin to be created at another node, watches and client-side caches of its keys are invalidated here.
//       Clients of a slot that has begun to migrate wait for that, and until every executor has the routes: else one could still create a
//       key for which another has said -ASK.
//
// The slot's token protects its record of keys in doubt.

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/cluster/commands/cluster_commands.h"
#include "engine/cluster/view/slot_routes.h"
#include "engine/fiber/wait_queue.h"
#include "net/migration/migration_context.h"
#include "net/peer/login.h"

namespace norn::net {

inline constexpr std::string_view kMayBeReplaced =
    "CLUSTERDOWN This node may have been replaced: continue the move at the primary of its shard";

class KeyMoves {
 public:
  KeyMoves(MigrationContext& context, TlsEndpoint& tls);

  // Fills in `routes.inherited`, and begins to settle those slots. Adds to `routes.held` (M7). Executor 0; never parks.
  void OnRoutes(cluster::SlotRoutes& routes);
  // Runs SYNCSLOTS REMAINING (F5), or refuses a subcommand by M6, with exactly one reply. False: the caller runs it. Executor 0; parks.
  bool Run(const cluster::ClusterCall& call);

  // ---- any executor; these require the slot's token ----
  // Returns the primary of the shard to which the slot migrates; empty: the slot does not migrate from this primary.
  std::string TargetOf(SlotId slot);
  // Tells whether this node may still send the target keys or commands.
  bool Leads();
  // Tells whether another node may be this shard's primary. Parks, except on executor 0.
  bool MayBeReplaced();
  bool IsInDoubt(SlotId slot, std::string_view key);
  // Notes keys that MIGRATE has sent without a confirmation. `credentials` are those of that command. Never parks.
  void Doubt(SlotId slot, const std::vector<std::string_view>& keys, Credentials credentials);
  // M3. The error says why the slot is still in doubt. Parks, at each step for at most `patience`.
  absl::Status SettleNow(SlotId slot, const Credentials& credentials, Duration patience);

 private:
  struct Doubts {
    std::set<std::string, std::less<>> keys = {};
    Credentials credentials = {};
    uint64_t settled_inheritance = 0;  // a number of SlotRoutes::inherited
    uint64_t version = 0;              // grows when keys are added
  };
  struct Attempt;

  ExecutorState& Here();
  Doubts& DoubtsOf(SlotId slot);
  // Returns the number by which all keys of the slot are in doubt; 0: they are not.
  uint64_t OpenInheritance(SlotId slot);
  void UnderToken(const Attempt& attempt, absl::FunctionRef<void()> work);
  absl::Status Settle(Attempt& attempt);
  absl::Status Begin(Attempt& attempt);
  absl::Status Fence(Attempt& attempt, const Credentials& credentials);
  absl::Status DiscardDatabase(Attempt& attempt, DbIndex db);
  std::vector<std::string> ListSome(const Attempt& attempt, DbIndex db, uint64_t* cursor);
  absl::Status DropOlder(const Attempt& attempt, DbIndex db, const Reply& kept);
  absl::StatusOr<Reply> Order(Attempt& attempt, std::string_view verb,
                              const std::vector<std::string>& rest);

  // ---- executor 0 ----
  void Watch(SlotId slot);
  void RunSettler();
  void ReplyRemaining(const cluster::ClusterCall& call, SlotId slot);
  bool WouldEndMove(const cluster::ClusterCall& call, SlotId slot);
  // M7
  void InvalidateLeavingSlots(cluster::SlotRoutes& routes);
  SlotSet HeldSlots() const;
  void PublishHeldSlots();

  MigrationContext& context_;
  TlsEndpoint& tls_;
  std::vector<std::map<SlotId, Doubts>> doubts_;  // by shard
  std::map<SlotId, uint64_t> inherited_;
  uint64_t inheritances_ = 0;
  bool has_routes_ = false;
  std::set<SlotId> watched_;  // slots that the settler has yet to check
  bool settling_ = false;
  WaitQueue settler_;
  SlotSet creates_keys_;        // slots whose new keys are created in this shard
  std::list<SlotSet> opening_;  // held, for each invalidation that is under way
  SlotSet held_by_member_;
};

}  // namespace norn::net
