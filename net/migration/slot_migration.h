#pragma once
// Slot migrations carried out: the commands about them, the list of those that were, and the journal that feeds those that leave
// (slot_export.h). Those that come are slot_import.h's.
//
// Executor 0.

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/node/writes/journal.h"
#include "net/migration/key_discards.h"
#include "net/migration/key_moves.h"
#include "net/migration/slot_export.h"
#include "net/migration/slot_import.h"

namespace norn::net {

class SlotMigrations : private JournalListener, private MigrationList {
 public:
  SlotMigrations(Node& node, Replication& replication, TlsEndpoint& tls, PeerDirectory& peers,
                 SlotMigrationHost& host);
  ~SlotMigrations() override;

  // MIGRATESLOTS, GETSLOTMIGRATIONS, CANCELSLOTMIGRATIONS, SYNCSLOTS: exactly one reply. False: another subcommand. Requires: a
  // fiber that holds no token. Parks.
  bool Run(const cluster::ClusterCall& call);
  // Ten times a second: targets whose source went silent, slots that were given up and that nobody asks for. Never parks.
  void Tick();
  // Ends the migrations whose slots have not changed owner, because this node becomes a replica. A copy lacks
  // what another primary writes meanwhile. Never parks.
  void OnFollow();
  // Puts a GRANT for the slots that are given up into the stream, for a replica that may have missed it. Never parks.
  void RepeatGrants();
  bool Busy(const cluster::SlotSet& slots) const override;
  SlotImports& imports() { return imports_; }
  const SlotImports& imports() const { return imports_; }
  const SlotExports& exports() const { return exports_; }
  const MigrationTotals& totals() const { return context_.totals; }
  KeyMoves& key_moves() { return key_moves_; }
  KeyDiscards& key_discards() { return key_discards_; }
  // The lines of INFO about migrations. Never parks.
  std::string Info() const;
  // No more steps.
  void Stop() { context_.ended = true; }

 private:
  using Words = std::span<const std::string_view>;

  // Slots that were given up, by their target and the greatest epoch that was known then (0: not known).
  using Grants = std::map<std::pair<cluster::NodeId, uint64_t>, cluster::SlotSet>;

  void Migrate(const cluster::ClusterCall& call);
  bool ParseRequests(const cluster::ClusterCall& call, std::vector<cluster::MigrationRow>& rows);
  std::string WhyNot(const cluster::MigrationRow& row);
  void Cancel(const cluster::ClusterCall& call);
  void Show(const cluster::ClusterCall& call);
  void OnEffects(DbIndex db, std::string_view resp) override;
  // A slot's keys go, not what was said.
  bool repeats_messages() const override { return false; }
  void OnCommand(DbIndex db, Words words, std::string_view raw);
  void WatchJournal() override;
  void TrimLog() override;
  void HideKeys() override { imports_.HideKeys(); }
  void HideKeysOf(const cluster::SlotSet& slots) override { imports_.HideKeysOf(slots); }
  std::string NewName();
  void AwaitFirstLease();
  Grants OpenGrants();
  void TakeUpGivenUp();
  void RejoinShard();

  MigrationContext context_;
  SlotExports exports_;
  SlotImports imports_;
  KeyMoves key_moves_;
  KeyDiscards key_discards_;
  bool journaling_ = false;
  bool watching_ = false;  // journaling_ is being changed
  Instant rejoin_from_;    // not before
};

}  // namespace norn::net
