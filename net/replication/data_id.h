#pragma once
// The data id of this node (S6 of engine/cluster/vote/sync_keeper.h), and the file beside nodes.conf that lets it outlive the process.
//
// A start keeps the id only if the file vouches for the data that was loaded. It says one of:
//
//   log <id> <mark> <mark>           with appendfsync always, or after a clean shutdown: a log that reaches either mark
//                                    (engine/persist/aof_mark.h) holds all that the node acknowledged. They differ while a rewrite
//                                    ends, when either manifest may be in force. 0.3.0 writes none, and skips them
//   snapshot <id> <history> <end>    after a clean shutdown: the last write ended at that offset, which a snapshot must reach
//
//   D1  While the file may vouch, the node acknowledges and commits only what its log has synced.
//   D2  The file is written only after the log is synced, and is empty before a node with a new id does anything.
//   D3  The marks move behind a write before it is acknowledged. They are overwritten in place, within one sector and without a sync
//       of their own: a power failure may leave earlier ones, which the log reaches too.
//   D4  Before a manifest with a new base may come into force, the file durably has a mark in that log.
//
// Executor 0.

#include "absl/status/status.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/persist/aof_mark.h"
#include "engine/persist/state_file.h"
#include "engine/replication/primary.h"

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

  // 0: none.
  uint64_t value() const { return id_; }
  // D1
  bool needs_sync() const { return vouches_; }
  // Parks until all that ran so far is as safe as D1 requires. False: it cannot be now.
  bool AwaitSafe();

  // The data no longer holds what was acknowledged. Never parks.
  void Renew();
  // The same before the data is replaced: leaves no id until Renew. Parks until the file is empty.
  void Discard();
  // At the end of the process, when nothing more is acknowledged. `end`: of the last write. Parks.
  void Seal(StreamOffset end);

 private:
  using Marks = std::array<persist::AofMark, 2>;
  class Turn;

  uint64_t IdVouchedBy(const std::string& text);
  bool ReadMarks(uint64_t id, std::span<const std::string> words);
  bool WantsLog() const;
  bool SyncLog(Instant deadline);
  void OnNewBase(const persist::AofManifest& manifest);
  // These require a Turn, and park.
  std::optional<persist::AofMark> ReachedMark(const Marks& marks);
  absl::StatusOr<Marks> TakeMarks();
  absl::Status MoveMarks();
  absl::Status Vouch(uint64_t id, const absl::StatusOr<Marks>& marks);
  absl::Status Write(const std::string& text);
  void Run();
  const config::Options& options() const { return node_.state(0).options(); }
  persist::AofLog& log() { return node_.replication_host().log(); }

  Node& node_;
  const persist::StateFile state_file_{node_.env().disk(), node_.state(0).options(), ".data-id"};
  const PrimaryStream& stream_;
  uint64_t id_ = 0;
  std::string written_;
  uint64_t marked_id_ = 0;  // that written_ has with marks_; 0: it says something else
  Marks marks_;
  uint64_t synced_ = 0;  // a position of the log: nothing behind it was acknowledged
  std::optional<persist::AofManifest> next_manifest_;  // of the latest rewrite that got so far
  persist::AofMarker marker_;
  persist::AofMarker next_marker_;
  std::unique_ptr<env::File> file_;  // for D3; null until it is needed
  bool vouches_ = false;             // the file may be other than empty
  bool maintained_ = false;
  bool writing_ = false;  // a Turn exists
  bool sealed_ = false;
  WaitQueue changed_;
  WaitQueue turn_ended_;
};

}  // namespace norn::net
