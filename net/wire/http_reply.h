#pragma once
// Reads one HTTP/1 response (RFC 9112) to a request that is not HEAD, in chunks of any size. Pure.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "net/wire/http.h"

namespace norn::net {

inline constexpr size_t kHttpReplyHeadBytesMax = 16 << 10;
inline constexpr size_t kHttpReplyBodyBytesMax = 8 << 20;

struct HttpReply {
  bool operator==(const HttpReply&) const = default;

  int status = 0;
  std::optional<uint64_t> retry_after_s = {};
  std::string date = {};  // the value of the header Date, or ""
  bool closes = false;    // the connection takes no further request
  std::string body = {};
};

class HttpReplyReader {
 public:
  enum class Result : uint8_t { kMore, kDone, kMalformed, kTooLong };

  explicit HttpReplyReader(size_t body_bytes_max = kHttpReplyBodyBytesMax)
      : body_bytes_max_(body_bytes_max) {}

  // Requires that the last result was kMore. Bytes after the response are dropped.
  Result Feed(std::string_view bytes);
  // Returns whether the end of the connection completes the response, as it does for a body without a length.
  bool EndsAtClose() const { return framing_ == Framing::kClose; }
  HttpReply& reply() { return reply_; }

 private:
  using Framing = HttpResponse::Framing;

  Result TakeHead(std::string_view head);
  Result FeedBody(std::string_view bytes);

  size_t body_bytes_max_;
  HttpReply reply_;
  std::string head_;
  std::optional<Framing> framing_;  // after the head
  uint64_t length_ = 0;
  ChunkDecoder chunks_;
};

}  // namespace norn::net
