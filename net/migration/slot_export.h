#pragma once
// The source's side of slot migrations: a fiber for each, which copies the slots and sends what changes them over a connection to the
// target's client port. The state machine in engine/cluster/slots/slot_migration.h decides the steps.
//
// A slot is copied under its shard's token, as commands that go into the same stream as the writes behind it: from then on the
// journal's effects on this slot follow. So the stream needs no cut across slots, and the target runs it from front to back.
//
// A slot with many keys is copied in portions, so that no client waits long; effects on it are sent from the first portion on. If the
// target applies an effect to a key that it lacks, the result is overwritten when the key arrives. If a command has several keys
// (RENAME, SUNIONSTORE), the target may lack some, and a wrong result in the others would remain. So all of its keys are sent again
// at the end, under the token and with all that ran before in the stream.
//
// A large value is kept as of its position in the stream (keyspace/held_values.h), and is sent as many short commands: neither node
// handles all of it at once.
//
//     shard k   slot 7's keys as RESTORE ──┐                       DATA (one at a time, answered)
//     journal   effects on copied slots  ──┴──► pieces, in order ────────────────────────────────► target: 64 commands at once
//
// Executor 0.

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keyspace/effect_log.h"
#include "engine/keyspace/held_values.h"
#include "engine/script/library.h"
#include "net/migration/export_lag.h"
#include "net/migration/migration_context.h"
#include "net/wire/resp_client.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

class SlotExports {
 public:
  using Words = std::span<const std::string_view>;
  // Whole commands of one database.
  struct Piece {
    DbIndex db;
    std::string bytes;
    // Instead of the bytes: a large value, whose commands are made when its turn comes. Accessed under the token of `shard`.
    std::shared_ptr<HeldValue> value = nullptr;
    uint32_t shard = 0;
    uint64_t value_bytes = 0;  // its share of queued_bytes
  };
  // The commands that recreate some keys of a shard.
  struct Copy {
    uint32_t shard = 0;
    EffectLog log = {};
    std::vector<Piece> held = {};
  };
  struct Part {
    SlotId slot;
    uint32_t db = 0;
    uint64_t cursor = 0;
    std::set<std::string> again = {};  // its keys that are to be sent once more
  };
  struct Export {
    Export(cluster::SlotExport machine, env::Executor& executor)
        : machine(std::move(machine)), answered(executor) {}
    cluster::SlotExport machine;
    cluster::SlotSet uncopied;
    cluster::SlotSet live;     // slots already copied; their writes are sent
    std::optional<Part> part;  // how far the copy of a slot of many keys has come
    std::deque<Piece> pieces;
    ExportLag lag;
    uint64_t queued_bytes = 0;
    uint64_t sent_bytes = 0;   // and run by the target
    uint64_t taken_bytes = 0;  // the same, with the parts of a message that is under way
    uint64_t epoch_max = 0;    // slot_migration.h, G4; 0: given up before a restart
    Instant held_since = Instant::Never();
    Instant pause_until = Instant::Never();
    Instant report_at = Instant::Never();
    bool holds = false;
    bool established = false;
    bool takes_parts = true;  // true until the target refuses a partial DATA
    std::string login_error = {};
    cluster::NodeId connected_to;
    RespClient client;  // to the target
    WaitQueue answered;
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
  // ---- slot_export.cc ----
  void RunExport(Export& job);
  void Advance(Export& job);
  std::string WhyLost(Export& job);
  void Establish(Export& job);
  void SendSome(Export& job);
  // Returns the unsent bytes with which it may pause its clients.
  uint64_t PauseBytesOf(const Export& job) const;
  std::string ComposeMessage(Export& job);
  void Pause(Export& job);
  void HoldAll();
  // Unpauses the clients of the export's slots.
  void Release(Export& job);
  void AwaitStragglers(const Export& job);
  bool SendMessage(Export& job);
  bool SendData(Export& job, std::string_view message, size_t in_parts_bytes = 0);
  bool SendInParts(Export& job, ByteBuffer& message, std::string_view more);
  bool EndsBy(Export& job, const std::optional<Reply>& reply);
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
  bool Connect(Export& job, const cluster::ClusterNode& node);
  std::optional<Reply> Request(Export& job, const cluster::ClusterNode* node, Words words,
                               Duration timeout);
  std::optional<Reply> RequestOutcome(Export& job, const cluster::ClusterNode* node);
  void Queue(Export& job, DbIndex db, std::string_view command);
  void Report(Export& job);
  // For the memory budget.
  void ListHeld(std::vector<HeldBuffer>* held);

  // ---- slot_fit.cc ----
  // Returns why the target cannot hold the slots' compressed values in plain form, or nothing. Parks.
  std::string WhyNoRoom(Export& job);

  // ---- slot_copy.cc ----
  void CopySome(Export& job);
  void CopyPortion(Export& job);
  void FinishPart(Export& job);
  void CopyUnderToken(Export& job, uint32_t shard,
                      const std::function<cluster::SlotSet(ExecutorState&, Copy&)>& copy);
  void Hand(Export& job, const Copy& copy);
  bool SendHeld(Export& job);
  bool AwaitTargetSaved(Export& job);
  bool SendWhileTargetSaves(Export& job);
  void Abandon(const std::deque<Piece>& unsent);
  void CopyLibraries(Export& job);

  MigrationContext& context_;
  TlsEndpoint& tls_;
  std::list<std::unique_ptr<Export>> exports_;
};

}  // namespace norn::net
