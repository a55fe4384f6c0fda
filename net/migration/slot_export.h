#pragma once
// The source's side of slot migrations: a fiber for each, which copies the slots and sends what changes them over a connection to the
// target's client port. The state machine in engine/cluster/slots/slot_migration.h decides the steps.
//
//     shard k   slot 7's keys as RESTORE (SlotCopier) ──┐                   DATA, one at a time (ExportLink)
//     journal   effects on copied slots ────────────────┴──► ExportQueue ──────────────────────────────────► target
//
// Executor 0.

#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/script/library.h"
#include "net/migration/export_lag.h"
#include "net/migration/export_link.h"
#include "net/migration/export_queue.h"
#include "net/migration/migration_context.h"
#include "net/migration/slot_copier.h"
#include "net/wire/resp_client.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

class SlotExports {
 public:
  using Words = std::span<const std::string_view>;
  struct Export {
    Export(cluster::SlotExport initial, MigrationContext& context, TlsEndpoint& tls);
    Export(const Export&) = delete;
    Export& operator=(const Export&) = delete;

    cluster::SlotExport machine;
    ExportQueue queue;
    SlotCopier copier;
    ExportLink link;
    ExportLag lag;
    uint64_t epoch_max = 0;  // slot_migration.h, G4; 0: given up before a restart
    Instant held_since = Instant::Never();
    Instant pause_until = Instant::Never();
    Instant report_at = Instant::Never();
    bool holds = false;
    bool hides = false;  // its slots are in MigrationContext::leaving
    bool established = false;
    LibrarySet libraries = {};  // of this node, when they were last copied
  };

  SlotExports(MigrationContext& context, TlsEndpoint& tls);

  // Adds an export and starts its fiber.
  Export& Begin(cluster::SlotExport machine);
  // Begins to ask for the outcome of slots that were given up to `target`. `epoch`: the greatest known then; 0: not known.
  void BeginAsking(const cluster::SlotSet& slots, const cluster::NodeId& target, uint64_t epoch);
  // Passes an effect of this node to the exports that are in progress. `keys` are the indexes of the key arguments in `words`.
  void OnEffect(DbIndex db, Words words, std::span<const size_t> keys, bool leaves_db,
                std::string_view raw);

  // The latest first.
  std::list<std::unique_ptr<Export>>& all() { return exports_; }
  const std::list<std::unique_ptr<Export>>& all() const { return exports_; }

 private:
  void RunExport(Export& job);
  void Advance(Export& job);
  std::string WhyLost(Export& job);
  void Establish(Export& job);
  void CopyLibraries(Export& job);
  void CopySome(Export& job);
  void SendSome(Export& job);
  bool SendMessage(Export& job);
  bool SendHeld(Export& job);
  void Abandon(const std::deque<ExportQueue::Piece>& unsent);
  bool AwaitTargetSaved(Export& job);
  bool SendWhileTargetSaves(Export& job);
  // Returns the unsent bytes with which it may pause its clients.
  uint64_t PauseBytesOf(const Export& job) const;
  void Pause(Export& job);
  void HoldAll();
  // Unpauses the clients of the export's slots.
  void Release(Export& job);
  // Hides or shows the keys of the export's slots. Parks.
  void SetHidden(Export& job, bool hides);
  void AwaitStragglers(const Export& job);
  std::string WhyNotGrant(const cluster::NodeId& target);
  void Grant(Export& job);
  void Take(Export& job);
  std::string AskLeader(Export& job, const cluster::ClusterNode* leader);
  void Ask(Export& job);
  void AskInHalves(Export& job);
  void TakeBack(Export& job);
  void Delete(Export& job);
  void Withdraw(Export& job);
  const cluster::ClusterNode* LeaderFor(const cluster::NodeId& target);
  std::optional<Reply> RequestOutcome(Export& job, const cluster::ClusterNode* node);
  void Report(Export& job);
  // For the memory budget.
  void ListHeld(std::vector<HeldBuffer>* held);

  MigrationContext& context_;
  TlsEndpoint& tls_;
  std::list<std::unique_ptr<Export>> exports_;
};

}  // namespace norn::net
