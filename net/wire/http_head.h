#pragma once
// Reads the head of an HTTP request from a stream.

#include <memory>
#include <string>
#include <utility>
#include "engine/env/network.h"
#include "net/wire/local_streams.h"

namespace norn::net {

inline constexpr size_t kHttpHeadBytesMax = 8192;

// Reads the bytes up to the empty line, or kHttpHeadBytesMax and more. Returns false if they did not come. Puts back what it has read of
// the body.
inline bool ReadHttpHead(std::unique_ptr<env::Stream>& stream, Instant until, std::string& head) {
  char bytes[1024];
  while (head.size() < kHttpHeadBytesMax) {
    const env::IoResult read = stream->Read(bytes, until);
    if (!read.ok()) return false;
    head.append(bytes, read.bytes);
    const size_t end = head.find("\r\n\r\n");
    if (end == std::string::npos) continue;
    stream = Unread(head.substr(end + 4), std::move(stream));
    head.resize(end);
    break;
  }
  return true;
}

}  // namespace norn::net
