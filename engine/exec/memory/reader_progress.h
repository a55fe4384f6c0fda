#pragma once
// Decides whether writes wait for a reader of the node's data. A reader is a replica, a backup, the
// archive or the target of a slot migration.
//
//   P1  Writes wait for a reader only if it reads a minimum number of bytes within a timeout.
//   P2  Each time the node aborts a copy (such as a full sync), the timeout doubles for a while, so
//       that the retry does not fail in the same way.
//   P3  The writes that queue behind a full sync may fill their buffer only as fast as the sync
//       advances. So writes slow down instead of stopping.
//
// This module does no I/O, and receives the time as an argument.

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "engine/base/time.h"
#include "engine/exec/partition/buffer_account.h"

namespace norn {

class ReaderProgress {
 public:
  // Records the progress of the readers in `held`, and forgets all other readers.
  void Update(std::span<const HeldBuffer> held, uint64_t budget_bytes, Instant now);
  // Returns true if the buffer's reader has read too little within the timeout (P1). Requires that
  // the last Update included `buffer`.
  bool IsStalled(const HeldBuffer& buffer, Instant now) const;
  // Records that the node aborted a copy, which doubles the timeout (P2).
  void NoteDropped(Instant now);

 private:
  struct Mark {
    uint64_t taken_bytes = 0;
    Instant at;
  };

  int Doublings(Instant now) const;

  std::map<std::string, Mark> marks_;  // keyed by HeldBuffer::reader
  int doublings_ = 0;
  Instant dropped_at_;
};

// The room for data that a peer has yet to read: the backlog, and an amount beyond the backlog.
struct PeerRoom {
  uint64_t backlog_bytes = 0;
  uint64_t beyond_bytes = 0;
};
// Returns true if `buffer`, whose kind is BufferKind::kPeers, has used all the room that it may use
// so far (P3).
bool HasFilled(const HeldBuffer& buffer, PeerRoom room);

}  // namespace norn
