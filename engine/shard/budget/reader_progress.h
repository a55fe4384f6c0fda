#pragma once
// Decides which readers of a node's data writes wait for: replicas, backups, the archive and the targets of slot migrations.
//
//   P1  Writes wait only for a reader that takes a minimum of bytes within the patience.
//   P2  Each copy that is given up doubles the patience for a while, so that a retry does not end as the attempt before it did.
//   P3  The writes that queue behind a full sync may fill their room only as fast as the sync advances. So they slow down, and
//       do not stop.
//
// No I/O: time arrives as an argument.

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "engine/base/time.h"
#include "engine/shard/state/buffer_account.h"

namespace norn {

class ReaderProgress {
 public:
  // Notes how far the readers of `held` are, and forgets all others.
  void Update(std::span<const HeldBuffer> held, uint64_t budget_bytes, Instant now);
  // P1. Requires that the last Update had it.
  bool IsStalled(const HeldBuffer& buffer, Instant now) const;
  // P2
  void NoteDropped(Instant now);

 private:
  struct Mark {
    uint64_t taken_bytes = 0;
    Instant at;
  };

  int Doublings(Instant now) const;

  std::map<std::string, Mark> marks_;  // by HeldBuffer::reader
  int doublings_ = 0;
  Instant dropped_at_;
};

struct PeerRoom {
  uint64_t backlog_bytes = 0;
  uint64_t beyond_bytes = 0;
};
// Tells whether `buffer`, of BufferKind::kPeers, has filled its room (P3).
bool HasFilled(const HeldBuffer& buffer, PeerRoom room);

}  // namespace norn
