#pragma once
// What replication needs of a node (ReplicationHost), done with its shards, snapshots and log.
//
// Executor 0, but for what says otherwise.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "engine/node/log_positions.h"
#include "engine/node/storage/persistence.h"
#include "engine/node/storage/snapshot.h"
#include "engine/node/writes/journal.h"
#include "engine/replication/host.h"
#include "engine/replication/primary.h"

namespace norn {

class StreamApplier;

class NodeReplication : public ReplicationHost, private JournalListener, private CutGate {
 public:
  struct Hooks {
    // Effects are wanted for the stream, or no longer. Parks.
    std::function<void(bool)> set_journaling;
    // Every executor has the condition when it returns. `settle`: what was under way has reached the journal too. Parks.
    std::function<void(bool settle)> publish_condition;
    // WriteHolds::Hold for a failover, and WriteHolds::AwaitWrites. Park.
    std::function<void(bool on)> hold_writes;
    std::function<bool(Instant deadline)> await_writes;
  };

  NodeReplication(ExecutorState* const* states, SnapshotWriter& snapshots, Journal& journal,
                  Persistence& persistence, Hooks hooks);
  ~NodeReplication() override;

  // The stream that effects go to; it outlives this. Before the first write.
  void Attach(PrimaryStream& stream, std::function<void()> on_log_synced);

  const ReplicationGates& gates() const { return gates_; }
  PrimaryStream* stream() const { return stream_; }  // null before Attach
  // repl-id, repl-offset and repl-stream-db, when there is a history to tell of; in a cluster, the term history. Call it at a
  // snapshot's cut.
  SnapshotFields HistoryFields();
  // The node will follow somebody from the start, though `replicaof` does not say so. Before the data is read.
  void SetStartsAsReplica() { starts_as_replica_ = true; }
  // For a cluster, which decides about the term history. Set them before the data is loaded. Other nodes have only before_swap.
  struct TermHooks {
    // Returns the history of the data that the start has loaded. Never parks.
    std::function<TermHistory(const LoadedFiles&)> of_files = nullptr;
    // Returns the history of a full sync. Never parks.
    std::function<TermHistory(const persist::RdbInfo&)> of_copy = nullptr;
    // A full sync is about to displace the data. An error drops it. Parks.
    std::function<absl::Status(const persist::RdbInfo&)> before_swap = nullptr;
  };
  void SetTermHooks(TermHooks hooks) { term_hooks_ = std::move(hooks); }
  // For dropping the data from memory, to make room for a full sync. Neither parks.
  struct DropHooks {
    // Is asked once data_dropped() is true. False: the node is being promoted, and the data stays.
    std::function<bool()> may_drop;
    // The log has stopped, and the data is about to go.
    std::function<void()> on_drop;
  };
  void SetDropHooks(DropHooks hooks) { drop_hooks_ = std::move(hooks); }
  // While true, the node must not claim to have data.
  bool data_dropped() const { return asks_to_drop_ || persistence_.data_dropped(); }
  // Makes the empty dataset the node's own, if its data was dropped: it will be a primary all the same. Parks.
  void AbandonDroppedData();
  // The full sync that is being loaded, or null.
  const StagedDataset* staged() const { return staged_; }

  // The node started from files, be there no key in them.
  bool found_data() const { return persistence_.found_data(); }

  // The start has read a snapshot with these aux fields.
  void OnLoaded(const persist::RdbInfo& info) { loaded_snapshot_ = info; }
  // nullopt: it has read none.
  const std::optional<persist::RdbInfo>& loaded_snapshot() const { return loaded_snapshot_; }
  // NodeControl::NoteUnreplicatedChange. Any executor.
  void NoteUnreplicatedChange();
  // Commands of the primary run, so the data is ahead of the stream's offset.
  bool applying() const { return applying_ != 0; }
  // A start would load the append-only log, which holds this data.
  bool LogIsOn() { return persistence_.log().state() == persist::AofLog::State::kOn; }
  // Parks until all that ran so far is synced to the log, whatever appendfsync says, and returns the log's position behind it.
  // nullopt: the log is not on, or not in time.
  std::optional<uint64_t> SyncLog(Instant deadline);
  persist::AofLog& log() { return persistence_.log(); }
  Persistence& persistence() { return persistence_; }
  // The log may have been synced further. Never parks.
  void OnLogSynced();

  // ---- the log's replication position (log_positions.h); what parks says so ----
  // Persistence::Hooks::before_serving: continues the history of the loaded files if that is safe (engine/replication/resume.h), and
  // logs the decision. Parks.
  void RestoreHistory();
  // After the data is loaded. In a cluster the stream's offset goes on from the log's, so that members can compare their copies.
  void StartLogPositions();
  // This replica's stream has moved behind the commands that Apply ran.
  void OnStreamApplied() { positions_.OnBatchApplied(); }
  // Appends what no write round has recorded: a new id or term, or bytes of the stream that are not logged, such as PING.
  void RecordLogPosition();
  // The same after the batch that a replica is applying, and syncs the log. Parks until the deadline at most.
  void SyncLogPosition(Instant deadline);

  // ---- ReplicationHost ----
  void SetJournaling(bool on) override { hooks_.set_journaling(on); }
  void SetGates(const ReplicationGates& gates) override;
  absl::Status WriteSnapshot(int rdb_version, CopyContent content,
                             const std::function<SnapshotPlace()>& at_cut,
                             const std::function<absl::Status(const std::string&)>& at_timed_hash,
                             persist::ByteSink& sink) override;
  absl::StatusOr<LoadedSnapshot> LoadSnapshot(
      persist::ByteSource& source,
      const std::function<void(const LoadedSnapshot&)>& at_swap) override;
  void ResetPrimarySession(DbIndex db) override;
  std::optional<MissedWrite> Apply(std::span<const StreamCommand> commands,
                                   absl::FunctionRef<void()> meanwhile) override;
  StreamOffset WriteOffsetOf(Session& session) override;
  StreamOffset LogSyncedOffset() override { return positions_.SyncedOffset(); }
  void HoldWrites(bool on) override { hooks_.hold_writes(on); }
  bool AwaitWrites(Instant deadline) override { return hooks_.await_writes(deadline); }
  void OnLineageChanged() override {}

 private:
  class FullSyncRoom;

  // Empties the node, and leaves its files as they are. Parks.
  void DropData();
  void OnEffects(DbIndex db, std::string_view resp) override;
  bool repeats_messages() const override { return true; }
  void Close() override;
  void Open() override;
  // The log holds exactly the stream up to its offset.
  bool LogMatchesStream() const { return !applying() && !positions_.batch_in_flight(); }
  absl::StatusOr<ResumePoint> LoadedResumePoint();
  LoadedFiles DescribeLoadedFiles();
  void RestoreTerms();
  void AddTermFields(SnapshotFields& fields) const;

  ExecutorState* const* states_;
  SnapshotWriter& snapshots_;
  Journal& journal_;
  Persistence& persistence_;
  const Hooks hooks_;
  PrimaryStream* stream_ = nullptr;
  std::function<void()> on_log_synced_;
  ReplicationGates gates_;
  bool starts_as_replica_ = false;

  std::optional<persist::RdbInfo> loaded_snapshot_;
  TermHooks term_hooks_;  // null: no cluster
  DropHooks drop_hooks_;
  bool asks_to_drop_ = false;
  const StagedDataset* staged_ = nullptr;

  LogPositions positions_;

  // ---- the primary's commands ----
  const std::unique_ptr<StreamApplier> applier_;
  int applying_ = 0;  // the stream, and an order of the cluster

  bool cutting_ = false;
  WaitQueue apply_turn_;
};

}  // namespace norn
