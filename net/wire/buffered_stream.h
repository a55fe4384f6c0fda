#pragma once
// A stream whose unread bytes lie in this process, and not in the kernel. They count for its connection in the memory budget.

#include <cstddef>

#include "engine/env/quiet_stream.h"

namespace norn::net {

class BufferedStream : public env::QuietStream {
 public:
  // Returns 0 for any other kind of stream.
  static size_t UnreadBytesOf(const env::Stream& stream) {
    const auto* const buffered = dynamic_cast<const BufferedStream*>(&stream);
    return buffered == nullptr ? 0 : buffered->unread_bytes();
  }

  virtual size_t unread_bytes() const = 0;
};

}  // namespace norn::net
