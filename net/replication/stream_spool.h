#pragma once
// StreamSpool: keeps on disk the writes that wait for one replica during its full sync. Without a
// spool they must all fit into memory, so a long sync either fails or slows the writers.
//
//     the replica reads here                the backlog's hold                 the stream's end
//     v                                     v                                  v
//     [ read ahead ][ file ][ file ][ file ][ in the backlog . . . . . . . . . ]
//
//   S1  Bytes leave the backlog only after the disk has taken them. So a disk that is full, broken
//       or hung only stops the spool from growing.
//   S2  The spools of a node take at most repl-spool-size. They also take at most half of the disk
//       space that a snapshot of the data would leave, because the AOF grows as fast as they do.
//   S3  Once the replica has loaded its snapshot, the spool takes fewer bytes than the replica
//       reads. So the replica's lag shrinks even if the writers are faster than its link.
//   S4  A piece that reads differently than it was written is never sent.
//
// The replica acknowledges only what it has applied, so spooled writes count for neither WAIT nor
// the in-sync set. Used only on executor 0. No method parks; a fiber of the spool does the I/O.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/env/scratch_disk.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/node/storage/snapshot.h"
#include "engine/replication/primary.h"

namespace norn::net {

// The sums over all spools of a node.
struct SpoolTotals {
  uint64_t unread_bytes = 0;
  uint64_t written_bytes = 0;  // since the statistics were reset
};

class StreamSpool : public std::enable_shared_from_this<StreamSpool> {
 public:
  struct Reader {
    ClientId id;
    std::string name;            // for the log
    std::function<void()> wake;  // called when Read has more bytes, or the spool has failed
  };

  // Tells whether so much of a replica's stream is in memory that a spool should take some.
  static bool IsWanted(ExecutorState& state, const PrimaryStream& stream, ClientId id);

  // Requires env::ScratchDisk, and a feed for `reader.id`. All references outlive the spool's fiber.
  StreamSpool(ExecutorState& state, const SnapshotWriter& snapshots, PrimaryStream& stream,
              SpoolTotals& totals, Reader reader);

  // Starts to write if the spool is wanted and has room.
  void Poll();
  // Begins S3.
  void BeginDrain() { drains_ = true; }
  // Copies the replica's next bytes, and returns their count: 0 if they are not read from the disk
  // yet. Requires !empty().
  size_t Read(std::span<char> out);
  // Frees the files. Required before the feed stops; no other call may follow.
  void Close();

  bool empty() const { return unread_bytes_ == 0; }
  uint64_t written_bytes() const { return written_bytes_; }
  // Not Ok if spooled bytes are lost. The replica then needs a new full sync.
  const absl::Status& status() const { return status_; }

 private:
  struct Piece {
    size_t size = 0;
    uint64_t hash = 0;  // S4
  };
  // The spool has several files, so that the disk gets the space back while the replica reads.
  struct SpoolFile {
    std::unique_ptr<env::File> file;
    uint64_t size = 0;
    uint64_t read_at = 0;
    std::deque<Piece> pieces = {};  // those from read_at on
  };

  void Run();
  bool NeedsRead() const;
  void ReadPiece();
  // Returns the size of the next piece to write, or 0 if none is due.
  size_t NextPieceBytes();
  absl::Status WritePiece(size_t bytes);
  // Syncs what was written, and checks S2 for the next few megabytes.
  absl::Status RenewGrant();
  void RemoveFirstFile();
  void PauseWriting(std::string_view why);

  ExecutorState& state_;
  const SnapshotWriter& snapshots_;
  env::ScratchDisk& disk_;
  PrimaryStream& stream_;
  SpoolTotals& totals_;
  const Reader reader_;
  std::deque<SpoolFile> files_;  // changed only by the spool's fiber
  std::string ready_;            // read from the disk
  size_t ready_at_ = 0;
  uint64_t unread_bytes_ = 0;
  uint64_t written_bytes_ = 0;
  uint64_t granted_bytes_ = 0;  // may be written before the next RenewGrant
  uint64_t credit_bytes_ = 0;   // may be written under S3
  Instant writes_from_ = Instant::Past();
  absl::Status status_;
  bool drains_ = false;
  bool runs_ = false;
  bool closed_ = false;
};

}  // namespace norn::net
