#pragma once
// ShardTracker: samples the stream and the slots of a primary every kSamplePeriod, and decides where its histories begin and end.
//
// A history begins when the node leads a shard that owns or imports slots. It ends when the stream no longer continues it: the node
// follows another, its data has changed outside the stream, or bytes have left the backlog before their upload (a gap).
//
//   T1  A sample's time advances only while no other node can lead the shard. So a deposed primary never seems later than its successor.
//   T2  A script may change data outside the stream at every call, and each new history costs a base. So the pause between two such
//       histories doubles, up to an hour.
//   T3  A history has one steady clock. When the wall clock steps, it uploads what it has, and a new one continues it.
//
// It also holds what the writers share. Executor 0; only the functions that say so park.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/line_pace.h"
#include "engine/fiber/wait_queue.h"
#include "net/backup/archive/object_names.h"
#include "net/backup/archiver/history_links.h"
#include "net/backup/archiver/sample_queue.h"
#include "net/replication/replication.h"
#include "net/services/service.h"

namespace norn::net::archive {

struct LiveHistory {
  bool CanRestore(StreamOffset offset) const {
    return is_stored && offset >= restorable_from && offset <= uploaded;
  }

  std::string id = {};
  std::string reason = {};  // why it has begun
  HistoryOrigin origin = {};
  std::set<Note> notes = {};  // that the archive has of it, or gets with its record
  bool is_stored = false;     // its record is in the archive
  bool has_parent = false;
  bool ended = false;
  StreamOffset uploaded = 0;  // where its next segment starts
  StreamOffset sealed = 0;    // the end of the segment that is on its way, or `uploaded`
  StreamOffset wanted = -1;   // a caller waits until it is uploaded so far
  StreamOffset restorable_from = INT64_MAX;  // the lowest offset that is known to have a chain
  std::optional<BaseName> base = {};         // the newest of that chain
  SampleQueue samples = {};
  int64_t segments = 0;         // that are uploaded
  int64_t wanted_segments = 0;  // so many are uploaded without delay, be they empty
  std::deque<SegmentName> unmerged = {};
  Instant progress_at = {};         // when no upload was last under way
  bool is_verified = false;         // its chain was read back
  bool fails_verification = false;  // the store does not let it be read
  bool needs_base = false;          // although it has a chain
};

struct ArchiveCounters {
  uint64_t uploaded_bytes = 0;
  uint64_t bases = 0;
  uint64_t gaps = 0;
  uint64_t errors = 0;
  uint64_t marks = 0;
  uint64_t marks_missed = 0;
  std::string last_error = {};
};

class ShardTracker {
 public:
  static constexpr Duration kSamplePeriod = Duration::Millis(10);

  explicit ShardTracker(const ServiceContext& context);

  // Switches the stream on, and begins to sample. `previous` is the last history of an earlier process, or empty. Parks.
  void Start(std::string previous);
  // The record of the present history is in the archive.
  void OnStored();
  // Returns the notes that have come up since the last call.
  std::set<Note> TakeNotes() { return std::exchange(new_notes_, {}); }

  // Null: the node archives nothing now.
  const std::shared_ptr<LiveHistory>& history() const { return history_; }
  // Takes a sample at once. Returns nullopt unless the node has a history and leads its shard.
  std::optional<ShardPosition> SampleNow();
  // The next sample begins another, whose record will have this reason.
  void EndHistory(std::string next_reason);
  // Ends the history if its node has no more use for one.
  void EndIfUnneeded();
  // Parks until the history can restore that offset, and has it uploaded without delay. False: it has ended, or the deadline has passed.
  bool AwaitRestorable(const std::string& history, StreamOffset offset, Instant deadline);
  // Parks until the next sample, or Notify.
  void AwaitChange() { changed_.Wait(Instant::Never()); }
  void Notify() { changed_.WakeAll(); }

  // Returns the ids of the nodes to which keys are moving one by one.
  std::vector<std::string> MigrationTargets() const;
  // Returns notes that the primaries of one cluster have in common.
  std::set<Note> ClusterNotes(const std::string& history) const;
  // Tells whether bulk work should wait for the uploads, and that waiting helps.
  bool IsCongested() const;
  // Returns the offset up to which synchronous replication lets the stream be uploaded.
  StreamOffset CommittedEnd() const;
  int64_t HeartbeatMs() const;
  // For SegmentHeader::silence_max_ms.
  int64_t SilenceMaxMs() const;
  size_t buffer_bytes() const;
  // The most that a segment or a part of a base should hold.
  size_t object_bytes() const;
  // Returns the age of the oldest write that the archive cannot restore.
  Duration Lag() const;

  // Counts and logs a failure of the store.
  void NoteError(const absl::Status& error);
  ArchiveCounters& counters() { return counters_; }

  Node& node() const { return node_; }
  Replication& replication() const { return replication_; }
  const config::Options& options() const { return node_.state(0).options(); }
  env::Logger& log() const { return node_.state(0).log; }
  Instant Now() const { return node_.env().clock().Now(); }
  // T3
  int64_t WallMs() const;
  // Parks.
  void Sleep(Duration span) const;

 private:
  bool Leads() const;
  Ownership OwnershipNow() const;
  bool NeedsHistory() const;
  void NoteLineage();
  void NoteFollowing();
  void NoteAssignedSlots(const Ownership& ownership);
  void FollowClock();
  void EndIfBroken();
  void BeginHistory();

  Node& node_;
  Replication& replication_;
  PrimaryStream& stream_;
  ClusterView* const cluster_;
  std::shared_ptr<LiveHistory> history_;
  std::string replication_id_;             // as last seen
  std::vector<Ancestor> ancestors_;        // of that id
  std::string linked_id_;                  // only the first history of an id continues an ancestor
  uint64_t divergences_ = 0;               // of the stream, when the history began
  Instant diverged_at_ = Instant::Past();  // when that last ended a history
  Duration divergence_pause_;
  uint32_t runs_ = 0;
  std::string next_reason_ = "the node has started";
  Instant behind_since_ = Instant::Never();
  Instant gap_at_ = Instant::Past();
  std::string began_;  // for the next history, as are the next two
  std::string previous_;
  bool continues_previous_ = false;
  std::string first_of_term_;         // the first history since the node last followed another
  std::vector<std::string> of_term_;  // the last stored ones since then
  std::set<Note> new_notes_;
  SlotRanges owned_;  // at the last sample
  SlotSet imported_;  // slots that were being imported, and are not owned yet
  Instant assigned_at_ = Instant::Past();
  uint64_t streams_followed_ = 0;
  int64_t clock_offset_ms_ = 0;  // of the history's clock from the monotonic one
  std::optional<StreamOffset> stepped_at_;
  ArchiveCounters counters_;
  LinePace error_pace_;
  WaitQueue changed_;
};

}  // namespace norn::net::archive
