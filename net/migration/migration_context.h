#pragma once
// What both sides of slot migrations need: the node, its role in the cluster, and what is known about slots that changed owner.

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/cluster/flight/recorded_member.h"
#include "engine/cluster/slots/slot_migration.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "net/peer/directory.h"
#include "net/replication/replication.h"

namespace norn::net {

// The node's part in its cluster, as migrations need it.
class SlotMigrationHost {
 public:
  virtual ~SlotMigrationHost() = default;
  virtual cluster::RecordedMember& member() = 0;
  // Starts the actions that the member has requested.
  virtual void Pump() = 0;
  // Returns once the member's actions have started, the state that must be durable is on disk, and every executor has been sent the
  // routes. Parks.
  virtual void CarryOut() = 0;
  // Deletes the keys of these slots, here and at the replicas. Parks.
  virtual void DropSlots(const cluster::SlotSet& slots) = 0;
  // Tells whether an action that the member requested is still pending.
  virtual bool acting() const = 0;
};

// The list of all migrations, as the source or the target side needs it.
class MigrationList {
 public:
  // Tells whether a migration involves one of these slots.
  virtual bool Busy(const cluster::SlotSet& slots) const = 0;
  // Subscribes to the journal's effects while a migration needs them. Parks while the subscription changes.
  virtual void WatchJournal() = 0;
  // Drops the oldest finished migrations from the log.
  virtual void TrimLog() = 0;
  // Both are those of SlotImports.
  virtual void HideKeys() = 0;
  virtual void HideKeysOf(const cluster::SlotSet& slots) = 0;

 protected:
  ~MigrationList() = default;
};

// Totals since the process started.
struct MigrationTotals {
  uint64_t done = 0;
  uint64_t failed = 0;
  uint64_t cancelled = 0;
  uint64_t sent_bytes = 0;
  uint64_t received_bytes = 0;
  int64_t last_wait_ms = 0;  // of clients, at the source
  std::string last_error = {};
};

// The outcomes that a view can report for slots that were given up.
inline constexpr std::string_view kSlotsTaken = "TAKEN";
inline constexpr std::string_view kSlotsDropped = "DROPPED";
inline constexpr std::string_view kSlotsMixed = "MIXED";

struct MigrationContext {
  MigrationContext(Node& node, Replication& replication, PeerDirectory& peers,
                   SlotMigrationHost& host, MigrationList& list)
      : node(node),
        replication(replication),
        peers(peers),
        host(host),
        list(list),
        turn(node.env().executor()) {}

  cluster::RecordedMember& member() { return host.member(); }
  const cluster::Topology& view() { return member()->view(); }
  const config::Options& options() { return node.state(0).options(); }
  Persistence& persistence() { return node.replication_host().persistence(); }
  env::Logger& log() { return node.state(0).log; }
  Instant Now() { return node.env().clock().Now(); }
  int64_t UnixSeconds() { return node.env().clock().Wall().unix_ms() / 1000; }

  bool Leads();
  // Tells whether no other node can be this shard's primary now (lease.h), so that this node's view of its slots is authoritative.
  bool MayWrite();
  // Tells whether a replica that may become this shard's next primary would miss what is sent to replicas now.
  bool LacksReplica();
  // Returns the outcome, in this node's view, for slots that `source` (null: unknown) gave up when its greatest known epoch was
  // `epoch` (0: unknown). Empty: no outcome yet. Requires MayWrite().
  std::string_view OutcomeOf(const cluster::SlotSet& slots, const cluster::ClusterNode* source,
                             uint64_t epoch);
  // Deletes these keys of the slot, here and at the replicas, and returns how many there were. Requires: executor 0, the slot's token.
  size_t DropKeys(SlotId slot, DbIndex index, std::span<const std::string_view> names);
  // Adds a finished migration to the totals. Call it once per migration.
  void CountEnded(const cluster::MigrationRow& row);

  Node& node;
  Replication& replication;
  PeerDirectory& peers;
  SlotMigrationHost& host;
  MigrationList& list;
  MigrationTotals totals;
  // For each slot, the greatest epoch at the time when this shard last gave it up (OutcomeOf).
  std::map<SlotId, uint64_t> granted_at;
  // The slots that were given up, until they are taken back or their keys are deleted. Those keys are hidden, so that only the
  // node that serves a key expires or evicts it.
  cluster::SlotSet leaving;
  bool ended = false;  // no more steps
  WaitQueue turn;      // fibers wait here until another fiber has finished a step
};

// Builds a command for this node's replicas: CLUSTER SYNCSLOTS verb [node] range ... The returned arguments point into `room`.
std::vector<std::string_view> SlotOrder(std::string_view verb, const cluster::SlotSet& slots,
                                        std::string_view node, std::vector<std::string>& room);

}  // namespace norn::net
