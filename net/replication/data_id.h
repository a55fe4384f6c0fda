#pragma once
// The data id of this node (S6 of engine/cluster/vote/sync_keeper.h), and the file beside nodes.conf that lets it outlive the process.
//
// A start keeps the id only if the file vouches for the data that was loaded. It says one of:
//
//   log <id> <mark> <mark>           with appendfsync always, or after a clean shutdown: a log that reaches either mark
//                                    (engine/persist/aof/aof_mark.h) holds all that the node acknowledged. They differ while a rewrite
//                                    ends, when either manifest may be in force. 0.3.0 writes none, and skips them
//   written <id> <mark> <mark> <cache id>
//                                    with another appendfsync: the same, but only while this file and the log's directory have that
//                                    cache id (engine/env/page_cache.h). Releases up to 0.5.0 take a new id
//   snapshot <id> <history> <end>    after a clean shutdown: the last write ended at that offset, which a snapshot must reach
//
//   D1  While the file may vouch, the node acknowledges and commits only what its log has synced, or for `written` has written.
//   D2  The file is written only after the log is that far, and is empty before a node with a new id does anything.
//   D3  The marks move behind a write before it is acknowledged. They are overwritten in place, within one sector and without a sync
//       of their own: a power failure may leave earlier ones, which the log reaches too.
//   D4  Before a manifest with a new base may come into force, the file has a mark in that log; for `log`, durably.
//   D5  The kernel may drop bytes that it cannot write back, and a load then cuts the log before them. So for `written`, what the
//       marks do not cover is synced before it is acknowledged.
//   D6  `written` is withdrawn while the log fails or waits for its first rewrite, so that neither delays acknowledgements.
//   D7  When CONFIG SET switches synchronous replication on, the first in-sync set waits for the file, for at most a second. That set
//       may have this node alone, and a kill would leave it without a member.
//   D8  D1 has one exception, except for `log`: a delayed replica acknowledges what it has only received (read_ahead.h). The marks are
//       void from before that until the log has those writes.
//
// Executor 0.

#include "absl/status/status.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/persist/aof/aof_mark.h"
#include "engine/persist/state_file.h"
#include "engine/replication/primary.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

namespace norn::net {

class DataId {
 public:
  DataId(Node& node, const PrimaryStream& stream);

  // Takes the id of the file if that vouches for the data just loaded, and a new one otherwise. An error: the file cannot be read or
  // emptied. Parks.
  absl::Status Load(bool at_start);
  // From now on keeps the file as the options want it.
  void Maintain();
  // D7. Call it just before the option is in force.
  void ExpectSwitch();
  bool IsSwitching() const;

  // 0: none.
  uint64_t value() const { return id_; }
  // D1
  bool needs_log() const { return std::max(claimed_, wanted_) != Claim::kNone; }
  bool needs_sync() const { return std::max(claimed_, wanted_) == Claim::kSynced; }
  // Parks until all that ran so far is as safe as D1 requires. False: it cannot be now.
  bool AwaitSafe(Instant deadline = Instant::Never());

  // D8: lets the node acknowledge the stream up to `offset` without its log. False: it must not. Parks.
  bool SuspendUntil(StreamOffset offset);

  // The data no longer holds what was acknowledged. Never parks.
  void Renew();
  // The same before the data is replaced: leaves no id until Renew. Parks until the file is empty.
  void Discard();
  // At the end of the process, when nothing more is acknowledged. `end`: of the last write. Parks.
  void Seal(StreamOffset end);

 private:
  using Marks = std::array<persist::AofMark, 2>;
  // What the file says of acknowledged writes, from the weakest to the strongest.
  enum class Claim : uint8_t { kNone, kWritten, kSynced };
  class Turn;

  uint64_t IdVouchedBy(const std::string& text);
  bool ReadMarks(uint64_t id, std::span<const std::string> words);
  absl::StatusOr<uint64_t> CacheId();
  bool CacheIsKept(std::string_view word);
  Claim WantedClaim();
  bool WriteLog(Instant deadline);
  bool SyncLog(Instant deadline);
  void VoidEndedId();
  void OnNewBase(const persist::AofManifest& manifest);
  // These require a Turn, and park.
  std::optional<persist::AofMark> ReachedMark(const Marks& marks);
  absl::StatusOr<Marks> TakeMarks(Claim claim);
  absl::Status MoveMarks();
  absl::Status Overwrite(const Marks& marks);
  absl::Status ReplaceMarks(const absl::StatusOr<Marks>& marks);
  absl::Status Vouch(uint64_t id, const absl::StatusOr<Marks>& marks);
  absl::Status VouchForWritten(uint64_t id);
  absl::Status Write(const std::string& text);
  void Run();
  // Writes what the options and the id require now. Parks.
  absl::Status UpdateFile();
  const config::Options& options() const { return node_.state(0).options(); }
  persist::AofLog& log() { return node_.replication_host().log(); }

  Node& node_;
  const persist::StateFile state_file_{node_.env().disk(), node_.state(0).options(), ".data-id"};
  const PrimaryStream& stream_;
  uint64_t id_ = 0;
  std::string written_;
  uint64_t marked_id_ = 0;  // that written_ has with marks_; 0: it says something else
  Marks marks_;
  uint64_t cache_id_ = 0;              // that written_ has, for `written`
  uint64_t logged_ = 0;                // a position of the log: nothing behind it was acknowledged
  uint64_t synced_ = 0;                // the same while needs_sync()
  StreamOffset suspended_until_ = -1;  // D8
  std::optional<persist::AofManifest> next_manifest_;  // of the latest rewrite that got so far
  persist::AofMarker marker_;
  persist::AofMarker next_marker_;
  std::unique_ptr<env::File> file_;        // for D3; null until it is needed
  Claim claimed_ = Claim::kNone;           // the strongest that the file may make
  Claim wanted_ = Claim::kNone;            // that it is about to make
  bool has_cache_ids_;                     // false: the disk cannot tell them
  Instant switch_ends_ = Instant::Past();  // D7
  bool maintained_ = false;
  bool writing_ = false;  // a Turn exists
  bool sealed_ = false;
  WaitQueue changed_;
  WaitQueue turn_ended_;
};

}  // namespace norn::net
