#pragma once
// The target's side of key_moves.h: drops the copies of keys that the source still has.
//
// Data that the source sent over a connection that it has abandoned may arrive at any later time. Client ids tell which connection is older.
//
//   F1  After FENCE, no older connection brings a key of the slot, or fences it.
//   F2  RECONCILE runs only on the connection of the last FENCE, and only if no key of the slot has come since. The source lists its
//       keys after FENCE, so none of them has moved here.
//   F3  Both are accepted only from the node that owns the slot in this node's view.
//   F4  A key that a client has written here is newer than the source's copy (M5). RECONCILE keeps such keys, and
//       answers with their names. They are known only in memory, and while the slot is open.
//       A replica notes the keys that its primary writes. After its promotion those count only if they exist: it cannot tell a client's
//       deletion from a RECONCILE, after which the source has the only copy.
//   F5  A mover that talks to a replaced source may take the move for complete, though the successor has had keys dropped here. So after a
//       RECONCILE, and if the import began before this node was primary, SETSLOT NODE first asks the owner for the keys that it has left
//       (SYNCSLOTS REMAINING), and is refused unless there are none. Nothing is dropped while that command runs.
//
// The slot's token protects its fence.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/cluster/commands/cluster_commands.h"
#include "engine/cluster/view/slot_routes.h"
#include "net/migration/migration_context.h"
#include "net/peer/login.h"

namespace norn::net {

class KeyDiscards {
 public:
  // F5. Exists while a CLUSTER subcommand runs, and does nothing unless that assigns an importing slot to this node.
  class Assignment {
   public:
    // Requires a fiber of executor 0 that holds no token. Parks.
    Assignment(KeyDiscards& discards, const cluster::ClusterCall& call);
    ~Assignment();
    Assignment(const Assignment&) = delete;
    Assignment& operator=(const Assignment&) = delete;

    // True if the command was refused; the error reply has been written.
    bool refused() const { return refused_; }

   private:
    KeyDiscards& discards_;
    const std::optional<SlotId> slot_;
    bool refused_ = false;
  };

  KeyDiscards(MigrationContext& context, TlsEndpoint& tls)
      : context_(context), tls_(tls), fences_(context.node.state(0).shard_count) {}

  // Runs SYNCSLOTS FENCE or RECONCILE, with exactly one reply. False: it is another verb. Requires: a fiber of executor 0 that holds no
  // token. Parks.
  bool Run(const cluster::ClusterCall& call);
  // MigrationControl::AdmitKey. Any executor.
  bool AdmitKey(SlotId slot, ClientId client);
  // MigrationControl::NoteWritten. Any executor.
  void NoteWritten(SlotId slot, DbIndex db, std::string_view key);
  // Forgets the written keys of slots that have closed. Executor 0; never parks.
  void OnRoutes(const cluster::SlotRoutes& routes);

 private:
  using KeysByDatabase = std::map<uint32_t, std::set<std::string, std::less<>>>;
  struct SlotFence {
    ClientId client = {};
    bool may_discard = false;
    KeysByDatabase written = {};    // F4: as the primary
    KeysByDatabase inherited = {};  // F4: before that
  };

  std::map<SlotId, SlotFence>& FencesBeside(SlotId slot);
  bool HasNewerCopy(SlotId slot, DbIndex db, std::string_view name);
  // Both return the error, or an empty string on success.
  std::string_view RunUnderToken(const cluster::ClusterCall& call, SlotId slot,
                                 std::vector<std::string_view>* kept);
  std::string_view Discard(const cluster::ClusterCall& call, SlotId slot,
                           std::vector<std::string_view>* kept);

  // ---- F5 ----
  std::optional<SlotId> AssignedSlot(const cluster::ClusterCall& call);
  // Returns the error for the assignment; empty: it may run. Parks.
  std::string CheckOwnerIsEmpty(SlotId slot);
  absl::StatusOr<uint64_t> CountKeysAt(const PeerNode& owner, SlotId slot);

  MigrationContext& context_;
  TlsEndpoint& tls_;
  std::vector<std::map<SlotId, SlotFence>> fences_;  // by shard
  std::set<SlotId> imported_;                        // executor 0
  bool was_primary_ = false;                         // executor 0
  // ---- F5; executor 0 ----
  std::set<SlotId> may_lack_keys_;
  std::multiset<SlotId> assigning_;
  bool has_routes_ = false;
};

}  // namespace norn::net
