#pragma once
// A file descriptor as its loop sees it. Reported edge-triggered: a flag stays up until a system
// call found nothing there.

#include <cstdint>

#include "engine/base/byte_buffer.h"
#include "engine/env/executor.h"

namespace norn::server {

struct FdWatch {
  enum class Readable : uint8_t {
    kNo,
    kMaybe,  // the last read took all it asked for; there may be more
    kYes,    // epoll said so and nothing was read since
  };
  static constexpr uint32_t kNotInRing = UINT32_MAX;

  // Tells whether a reader has something to look at.
  bool has_news() const {
    return readable != Readable::kNo || !received.empty() || closed || broken;
  }
  bool in_ring() const { return ring_slot != kNotInRing; }

  int fd = -1;
  uint32_t epoll_events = 0;  // that are asked for; 0: epoll does not know it
  Readable readable = Readable::kNo;
  bool hang_up = false;  // the peer closed, or an error waits: read until it shows
  bool writable = true;
  bool watches_write = false;  // EPOLLOUT is wanted
  bool closed = false;
  bool broken = false;           // the loop has met an error, which the kernel reports only once
  env::FiberId reader;           // who is parked for it, if anyone
  env::Task* arrival = nullptr;  // posted when it can be read or was closed
  env::FiberId writer;

  // ---- with io_uring (socket_ring.h) ----
  uint32_t ring_slot = kNotInRing;
  uint32_t seen_in = 0;  // TurnPace's
  bool has_queued_send = false;
  bool ends_after_unsent = false;  // ShutdownWrite waits for `unsent`
  bool write_refused = false;      // since `unsent` was last empty
  ByteBuffer received;             // comes before what the kernel has
  ByteBuffer unsent;  // counted as written, and found no room; `writable` is false meanwhile
};

}  // namespace norn::server
