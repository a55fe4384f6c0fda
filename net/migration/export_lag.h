#pragma once
// Notices that the writes to a migration's slots come about as fast as its target takes them, so that it would never finish.
//
// First the export sends longer messages and accepts a longer pause. If it stays behind, it slows the node's writers. No I/O.

#include <cstddef>
#include <cstdint>
#include <optional>
#include "engine/base/time.h"

namespace norn::net {

class ExportLag {
 public:
  static constexpr size_t kMessageBytes = size_t{64} * 1024;

  struct Message {
    uint64_t sent_bytes = 0;
    uint64_t arrived_bytes = 0;  // of new writes, until the target had replied
    Duration took;
  };
  void OnMessage(const Message& message);

  size_t message_bytes() const { return periods_behind_ > 0 ? 8 * kMessageBytes : kMessageBytes; }
  // Returns the unsent bytes with which the export may pause its clients.
  uint64_t pause_bytes() const { return pause_bytes_; }
  // Returns how many threads' time the node's writes may take; nullopt: all.
  std::optional<double> WriteLimit() const;

 private:
  Message period_;  // the sum of its messages
  int periods_behind_ = 0;
  uint64_t pause_bytes_ = kMessageBytes;
};

}  // namespace norn::net
