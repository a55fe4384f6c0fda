#pragma once
// What both sides of slot migrations stand on: the node, its part in the cluster, and what is known of slots that changed hands.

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
  // Begins to carry out what the member asks for.
  virtual void Pump() = 0;
  // What the member asks for is under way, what must be durable is, and every executor has been sent the routes. Parks.
  virtual void CarryOut() = 0;
  // Deletes their keys, here and at the replicas. Parks.
  virtual void DropSlots(const cluster::SlotSet& slots) = 0;
  // Something that the member asked for is not done yet.
  virtual bool acting() const = 0;
};

// What one side needs of all migrations.
class MigrationList {
 public:
  // Some migration is about one of these slots.
  virtual bool Busy(const cluster::SlotSet& slots) const = 0;
  // Asks for the journal's effects while a migration needs them. Parks while that is changed.
  virtual void WatchJournal() = 0;
  // Forgets the oldest of those that have ended.
  virtual void TrimLog() = 0;

 protected:
  ~MigrationList() = default;
};

// Of this process's life.
struct MigrationTotals {
  uint64_t done = 0;
  uint64_t failed = 0;
  uint64_t cancelled = 0;
  uint64_t sent_bytes = 0;
  uint64_t received_bytes = 0;
  int64_t last_wait_ms = 0;  // of clients, at the source
  std::string last_error = {};
};

// What a view says of slots that were given up.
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
  // Nobody else can lead this shard now (lease.h): what this node knows of its slots is how things are.
  bool MayWrite();
  // One that may lead this shard next, and would not know what is told to replicas now.
  bool LacksReplica();
  // What this node's view says of slots that `source` (null: unknown) gave up when `epoch` (0: unknown) was the greatest there. Empty:
  // nothing yet. Requires MayWrite().
  std::string_view OutcomeOf(const cluster::SlotSet& slots, const cluster::ClusterNode* source,
                             uint64_t epoch);
  // Deletes these keys of the slot, here and at the replicas, and returns how many there were. Requires: executor 0, the slot's token.
  size_t DropKeys(SlotId slot, DbIndex index, std::span<const std::string_view> names);
  // Once, when it has ended.
  void CountEnded(const cluster::MigrationRow& row);

  Node& node;
  Replication& replication;
  PeerDirectory& peers;
  SlotMigrationHost& host;
  MigrationList& list;
  MigrationTotals totals;
  // When this shard last gave them up: the greatest epoch then (OutcomeOf).
  std::map<SlotId, uint64_t> granted_at;
  bool ended = false;  // no more steps
  WaitQueue turn;      // for who waits until another fiber is done with something here
};

// An order for this node's replicas: CLUSTER SYNCSLOTS verb [node] range ... The words lie in `room` too.
std::vector<std::string_view> SlotOrder(std::string_view verb, const cluster::SlotSet& slots,
                                        std::string_view node, std::vector<std::string>& room);

}  // namespace norn::net
