#pragma once
// The feeds of all attached replicas, seen from executor 0: what each gets next, and the full copies that some wait for.
//
//   waits for a copy --(cut)--> takes the copy --(last byte; its first ACK)--> takes the stream
//        a keep-alive a second       from the payload                       from its spool, then the backlog
//   resumes ------------------------------------------------------------------------^
//
// Replicas that ask within repl-diskless-sync-delay of each other share one snapshot.
//
// The reply to a write waits until the sockets of all replicas that are caught up have it (engine/node/answer_gate.h).
//
//   F1  An online replica is caught up from the moment that its feed takes the end of the stream.
//   F2  That ends before its feed waits for room in the socket. So replies wait for this node's threads, never for a replica.
//
// A standby (standby.h) never delays the shard, and never has what a failover takes back.
//
//   F3  Its feed is in a table of its own, is never caught up, and slows no writes.
//   F4  It gets the stream, and a snapshot, only up to SyncReplication::SafeEnd.
//   F5  Its snapshot goes through a file, is not shared with replicas, and is sent while the next one may be written.
//
// feed_copies.cc has the full syncs.

#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/node/node.h"
#include "engine/replication/field_deadline_watch.h"
#include "engine/replication/host.h"
#include "engine/replication/primary.h"
#include "engine/replication/standby_table.h"
#include "net/peer/link_monitor.h"
#include "net/replication/replica_feed.h"
#include "net/replication/snapshot_payload.h"
#include "net/replication/stream_spool.h"
#include "net/replication/sync_replication.h"
#include "net/wire/output.h"

namespace norn::net {

// The answer to PSYNC or SYNC.
struct Admission {
  bool admitted = false;  // the connection is a feed; `line` may be empty
  std::string line = {};
};

class FeedDirectory {
 public:
  struct Counters {
    uint64_t full_syncs = 0;
    uint64_t partial_syncs = 0;
    uint64_t refused_partial_syncs = 0;
    uint64_t sent_bytes = 0;
  };

  // All outlive this. `sync` may be constructed later.
  FeedDirectory(Node& node, ReplicationHost& host, PrimaryStream& stream, SyncReplication& sync);

  Admission Admit(ClientId id, const ReplicaFacts& facts, const SyncRequest& request);
  // Lets the monitor close an admitted feed, if its replica is a node of that cluster.
  void WatchLink(ClientId id, const ReplicaFacts& facts, PeerDirectory& peers);
  // Says where an admitted feed is; null: it is moving. Returns false if it was dropped. Requires: it waits for no piece.
  bool SetPort(ClientId id, FeedPort* port);
  // As log lines name it.
  std::string Describe(ClientId id) const;
  // The feed has written all that it got. Its port gets the next piece as soon as there is one. Never parks.
  void Pull(ClientId id);
  void OnSocketFull(ClientId id);
  void Leave(ClientId id);
  void OnAlive(ClientId id);
  void OnAck(ClientId id, StreamOffset acked, StreamOffset on_disk);
  // Ends every feed: replicas must ask again, because the history changed.
  void DropAll();
  // Of those, the standbys, or all others.
  void DropStandbys() { DropByKind(/*standbys=*/true); }
  void DropReplicas() { DropByKind(/*standbys=*/false); }
  // Of all, the ones that wait for a full copy or take one.
  void DropCopies();
  // The network has all of the stream that there is for replicas.
  bool AllSent() const;
  void WakeStreams();
  // Wakes the standbys' feeds a few milliseconds from now, so that many writes share one system call.
  void WakeStandbysSoon();
  // Ten times a second: full copies that are due, silent replicas, those over their output limits.
  void Tick(Instant now);
  // Once a second.
  void SendKeepAlives();

  bool KnowsCopyClient(ClientId id) const;
  size_t waiting_for_main_channel() const;
  StandbyTable& standbys() { return standbys_; }
  bool IsStandby(ClientId id) const;
  // Tells whether a replica or a standby is attached.
  bool HasFeeds() const { return !stream_.replicas().empty() || !standbys_.feeds().empty(); }
  const Counters& counters() const { return counters_; }
  const SpoolTotals& spools() const { return spools_; }
  void ResetCounters() {
    counters_ = {};
    spools_.written_bytes = 0;
  }

 private:
  enum class Phase : uint8_t { kWaitCopy, kCopy, kAwaitAck, kStream, kRefused };
  struct Entry {
    ClientId id;
    FeedPort* port = nullptr;
    Phase phase = Phase::kWaitCopy;
    bool idle = false;       // the feed waits for a piece, and there was none
    bool caught_up = false;  // F1, F2
    StreamOffset sent = 0;   // while caught up: its socket has the stream up to here
    bool gone = false;
    bool is_standby = false;
    bool has_cut = false;  // a snapshot for it has begun
    bool keep_alive_due = false;
    bool has_full_sync = false;  // it did not resume
    bool marked =
        false;  // the copy ends with a mark, so the stream must wait for an acknowledgement
    bool acknowledged = false;  // the copy, before the feed had noticed that all of it was read
    std::string preamble;
    std::shared_ptr<SnapshotPayload> payload;
    SnapshotPayload::ReaderId reader;
    std::shared_ptr<StreamSpool> spool;  // null until its stream has to go to disk
    Instant since;
    Instant last_progress;
    uint64_t taken_bytes = 0;
    OutputLimiter limiter;
    FieldDeadlineWatch watch;  // of the stream of a replica that cannot read them
    std::string node;  // the replica's id in the cluster; empty, and the next null: it is not known
    std::unique_ptr<LinkWatch> link_watch;
  };

  ReplicaTable& TableOf(ClientId id) {
    return IsStandby(id) ? standbys_.feeds() : stream_.replicas();
  }
  // Both return null for a feed that was dropped.
  Replica* Find(ClientId id) { return TableOf(id).Find(id); }
  const Replica* Find(ClientId id) const;
  void RemoveFromTable(ClientId id);
  void DropByKind(bool standbys);
  size_t PullPiece(ClientId id, Entry& entry, std::span<char> out);
  size_t PullPreamble(Entry& entry, std::span<char> out);
  size_t PullCopy(ClientId id, Entry& entry, std::span<char> out);
  size_t PullStream(ClientId id, Entry& entry, std::span<char> out);
  void BeginStream(ClientId id, Entry& entry);
  void EndCopy(ClientId id, Entry& entry);
  void Wake(Entry& entry);
  // Required after a feed has begun or ended to take the stream, and after a change of `caught_up` or `sent`.
  void UpdateAnswerGate();
  void Drop(ClientId id, Entry& entry);
  // Ends the entry's part in a snapshot, and its stream.
  void StopReading(Entry& entry);
  void ReleaseCopy(Entry& entry);
  // Starts, advances or ends the spool of the entry's stream, as its full sync requires.
  void PollSpool(Entry& entry);
  static bool AwaitsCut(const Entry& entry);
  bool CopyIsDue(Instant now) const;
  void StartCopy();
  void RunCopy(std::vector<ClientId> ids, bool on_disk, CopyContent content);
  // Drops those of `ids` that a failed snapshot has left without their copy.
  void DropUnserved(const std::vector<ClientId>& ids);
  void WakeReadersOf(const SnapshotPayload& payload);
  void Attach(ClientId id, const std::shared_ptr<SnapshotPayload>& payload, std::string header);
  SnapshotPlace Cut(const std::vector<ClientId>& ids);
  bool ReadsFieldDeadlines(const ReplicaFacts& facts) const;
  // Redis 7.4 and later, which tell no version and are known by the option alone.
  bool IsNewRedis(const ReplicaFacts& facts) const;
  // What is wrong with sending that hash.
  static std::string WhyUnreadable(std::string_view key);
  // `key` is a hash that not every replica can read: those that cannot get an error instead of a copy. Leaves the others in `ids`;
  // an error where none is left.
  absl::Status RefuseOldReaders(const std::string& key, std::vector<ClientId>& ids);
  absl::Status CopyThroughMemory(std::vector<ClientId> ids, int rdb_version, CopyContent content);
  absl::Status CopyThroughDisk(std::vector<ClientId> ids, int rdb_version, CopyContent content);
  absl::Status SendFile(const std::vector<ClientId>& ids, const std::string& path);
  // F4, F5. Removes the file at the end.
  void SendFileToStandbys(const std::vector<ClientId>& ids, const std::string& path);
  bool IsSilent(ClientId id, const Entry& entry, Instant now) const;
  // Tells whether a feed that has been silent since the bus reached its replica again should end.
  bool ExpectsInput(const Entry& entry);
  // Tells whether writes wait for the replica when its stream no longer fits the memory budget. If not, it is disconnected then.
  bool SlowsWrites(ClientId id);
  // For the memory budget: of the replicas that slow writes, and of the others, the one that is furthest behind. The rest hold nothing
  // beyond those two.
  void ListHeld(std::vector<HeldBuffer>* held);
  // Describes what the replica holds beyond the last `shared_bytes` of the stream.
  HeldBuffer HeldBy(Entry& entry, size_t shared_bytes);
  // Returns how far the copy under way is, from 0 to 1.
  double CopyProgress() const;
  // Returns the description of the replica that it disconnects, or "" if none takes that copy.
  std::string DropSlowestReader(const SnapshotPayload& payload);
  void CheckLimits(ClientId id, Entry& entry, Instant now);
  void Count(const SyncRequest& request, SyncAnswer::Kind answer);
  ExecutorState& state() { return node_.state(0); }
  Instant Now();

  Node& node_;
  ReplicationHost& host_;
  PrimaryStream& stream_;
  SyncReplication& sync_;
  StandbyTable standbys_;
  bool wakes_standbys_ = false;  // WakeStandbysSoon has a wake pending
  std::map<uint64_t, Entry> entries_;
  bool copying_ = false;
  uint64_t copies_ = 0;
  // Of a copy through a file: the part that is sent, once it is written.
  bool copies_to_file_ = false;
  std::optional<double> file_sent_;
  Prng marks_;
  // Before it the stream has what replicas without field deadlines cannot repeat: they resume behind it only.
  StreamOffset readable_by_all_from_ = 0;
  Counters counters_;
  SpoolTotals spools_;
};

}  // namespace norn::net
