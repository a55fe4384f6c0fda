#pragma once
// The data path of synchronous replication (engine/cluster/vote/sync_keeper.h): marks writes, collects acknowledgements, moves the
// commit point by the rule that the cluster gives, and tells it to replicas.
//
//   replica -> primary   REPLCONF ACK <offset> [FACK <offset>] SYNC <node> <data id> <offset>, after each batch that it applied
//   primary -> replica   REPLCONF COMMIT <offset>, between commands, only to a replica that sent SYNC. It is not part of the stream:
//                        it takes no offsets, so it can be sent while a failover holds the stream still. It goes with the next write, or
//                        a little later by itself.
//   replica -> primary   REPLCONF GETCOMMIT <offset>: a read waits, so COMMITs up to this offset should come at once
//
// Executor 0, except where a function says otherwise.

#include "absl/status/status.h"
#include "engine/cluster/names/sync_set.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/replication/replica.h"
#include "net/replication/commit_gate.h"
#include "net/replication/data_id.h"
#include "net/replication/held_events.h"
#include "net/replication/written_slots.h"

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace norn::net {

// Returns why the options of synchronous replication cannot be kept.
absl::Status CheckSyncOptions(const config::Options& options);

class SyncReplication : private JournalListener {
 public:
  // `wake_feeds`: has the feeds of replicas ask for more. `ask_commit`: sends GETCOMMIT to the primary. Neither may park.
  SyncReplication(Node& node, PrimaryStream& stream, std::function<void()> wake_feeds,
                  std::function<void(StreamOffset)> ask_commit);

  // Begins to track writes, if it has not yet. `at_start`: the data was just loaded; else every token is held. Parks.
  absl::Status Enable(bool at_start);
  // From now on events wait for a commit or the log, where the options say so. Once, before clients run commands. Parks.
  void StartHoldingEvents();
  // It stays enabled when the option is switched off.
  bool enabled() const { return enabled_; }
  // The option is on.
  bool on() const { return enabled_ && node_.state(0).options().target_sync_replicas != 0; }
  // Await and generation may be called on any executor.
  CommitGate& gate() { return gate_; }
  DataId& data_id() { return data_id_; }

  // ---- for the cluster ----

  // `on_news`: Facts changed in a way that should not wait for the next tick.
  void Join(const cluster::NodeId& self, std::function<void()> on_news);
  // `boot` identifies this process. `is_other` tells whether the cluster takes another process for that node.
  using ProcessTest = std::function<bool(const cluster::NodeId& node, uint64_t boot)>;
  void TellProcessesApart(uint64_t boot, ProcessTest is_other) {
    boot_ = boot;
    is_other_process_ = std::move(is_other);
  }
  cluster::SyncFacts Facts() const;
  void SetRule(const cluster::CommitRule& rule, CommitGate::Mode mode);
  void SetInfoSource(std::function<std::string()> source) { info_source_ = std::move(source); }
  // The oldest uncommitted write is as old as durability-max-lag allows.
  bool lagging() const;
  // Parks until all that is in the stream now is committed. False: not by the deadline, or it cannot be now. True at once where
  // nothing is promised.
  bool AwaitCommitted(Instant deadline);
  // While true, this replica is treated as with sync-eligible no.
  void SetLeaving(bool leaving) { leaving_ = leaving; }
  // At the end of the process: commits and acknowledges nothing more, and leaves the data id for the next start. Parks.
  void Seal();

  // ---- as a primary ----

  // Returns up to where no failover takes the stream back: the commit point, or the stream's end where nothing is promised.
  StreamOffset SafeEnd() const;
  // `listener` is called when SafeEnd may have moved other than by a write. It must not park.
  void SetCommitListener(std::function<void()> listener) { on_commit_ = std::move(listener); }
  void OnAck(ClientId id, const Ack& ack);
  void OnLeave(ClientId id);
  // Tells whether commits wait for the replica on this connection.
  bool WaitsFor(ClientId id) const;
  void OnGetCommit(ClientId id, StreamOffset offset);
  // Writes a COMMIT into `out` if the replica is owed one and has read the whole stream. Returns its size.
  size_t PullCommit(ClientId id, std::span<char> out);
  void OnPromoted();
  // Keeps a replica out of the in-sync set for a few seconds. A spare one takes its place in the same proposal, for which commits wait
  // a moment. Does nothing if no spare catches up soon. Parks.
  void Release(cluster::NodeId node);

  // ---- as a replica ----

  // Fills in what identifies this node, if it takes part.
  void Sign(Ack& ack, StreamOffset safe_offset) const;
  // Notes a command of the stream that ends at `end`. StampMarked must follow before it runs, and before the fiber parks.
  void Mark(const StreamCommand& command, StreamOffset end);
  // Shows the commands that were marked since the last call to the other executors.
  void StampMarked();
  void OnCommit(StreamOffset offset);
  // The dataset was replaced, or no longer is a state of the primary's.
  void OnOtherData();
  // Node::NoteUnreplicatedChange for deleted keys of slots that the shard does not own. Any other such change ends the membership.
  void NoteUnownedKeysDropped();

  // Ten times a second.
  void Tick(Instant now);
  // A node that commits may depend on is busy, so replies are held for as long as it may be.
  void NoteBusyNode(Instant now) { busy_node_at_ = now; }
  std::string InfoLines() const;

 private:
  struct Feed {
    ClientId id;
    StreamOffset told = -1;
    StreamOffset asked = -1;  // by GETCOMMIT
  };
  // The writes that end at or before `end` and after the previous sample began no earlier than `since`.
  struct LagSample {
    StreamOffset end = 0;
    Instant since;
  };

  enum class Stall : uint8_t { kNone, kWaits, kRefuses };
  class StampingSink;

  void OnEffects(DbIndex db, std::string_view resp) override;
  bool repeats_messages() const override { return false; }
  void MarkOwn(std::span<const uint16_t> slots, bool all);
  void CheckDivergence();
  void AskCommit();
  void AnswerGetCommits();
  void Advance();
  bool MayJoin(const cluster::SyncAck& ack) const;
  bool Counts(const cluster::NodeId& node) const;
  bool CanReplace(const cluster::NodeId& node, StreamOffset offset) const;
  void RunOwnSyncs();
  void RunCommitNews();
  Duration Lag() const;
  void LogStall();
  std::string StallCause() const;
  void TellNews() const;

  Node& node_;
  PrimaryStream& stream_;
  const std::function<void()> wake_feeds_;
  const std::function<void(StreamOffset)> ask_commit_;
  CommitGate gate_;
  DataId data_id_;
  uint64_t boot_ = 0;
  ProcessTest is_other_process_;
  HeldEvents events_;
  bool enabled_ = false;
  bool sealed_ = false;
  bool leaving_ = false;
  bool diverged_ = false;  // this replica has changed its data since its last full sync
  bool logged_diverged_ = false;
  uint64_t divergences_ = 0;  // of the stream, that are accounted for
  cluster::NodeId self_;
  std::function<void()> on_news_;
  std::function<void()> on_commit_ = [] {};
  std::function<std::string()> info_source_;
  cluster::CommitRule rule_;
  std::vector<Feed> feeds_;
  std::vector<cluster::SyncAck> acks_;  // of feeds_, by index
  std::map<cluster::NodeId, Instant> released_until_;
  bool holds_commits_ = false;
  StreamOffset own_synced_ = -1;  // D1 of data_id.h
  std::deque<LagSample> lag_;
  Instant ticked_at_;
  Instant busy_node_at_ = Instant::Past();
  Stall logged_stall_ = Stall::kNone;
  StreamOffset own_end_ = -1;  // of the latest write that this node ran as a primary
  StreamOffset asked_ = -1;    // by the latest GETCOMMIT
  WrittenSlots slots_;
  WrittenSlots marked_{slots_};                     // and not stamped yet
  bool slots_known_ = false;                        // of the effects that the journal tells now
  std::vector<std::unique_ptr<EffectSink>> sinks_;  // by executor; none with a single one
  WaitQueue written_;
  WaitQueue committed_;
};

}  // namespace norn::net
