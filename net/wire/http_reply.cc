#include "net/wire/http_reply.h"

#include <utility>

#include "engine/base/number.h"
#include "engine/base/words.h"

namespace norn::net {

HttpReplyReader::Result HttpReplyReader::Feed(std::string_view bytes) {
  if (framing_) return FeedBody(bytes);
  constexpr std::string_view kHeadEnd = "\r\n\r\n";
  head_ += bytes;
  while (!framing_) {  // an interim response (1xx) has no body, and another head follows
    const size_t end = std::string_view(head_).substr(0, kHttpReplyHeadBytesMax).find(kHeadEnd);
    if (end == std::string_view::npos) {
      return head_.size() < kHttpReplyHeadBytesMax ? Result::kMore : Result::kTooLong;
    }
    const Result result = TakeHead(std::string_view(head_).substr(0, end));
    if (result != Result::kMore) return result;
    head_.erase(0, end + kHeadEnd.size());
  }
  return FeedBody(std::exchange(head_, {}));
}

HttpReplyReader::Result HttpReplyReader::TakeHead(std::string_view head) {
  constexpr size_t kStatusAt = std::string_view("HTTP/1.1 ").size();
  if (!head.starts_with("HTTP/1.") || head.size() < kStatusAt + 3) return Result::kMalformed;
  const std::optional<int64_t> status =
      ParseInt64(head.substr(kStatusAt, head.find_first_of(" \r", kStatusAt) - kStatusAt));
  if (!status || *status < 100 || *status > 599) return Result::kMalformed;
  if (*status < 200) return Result::kMore;
  reply_.status = static_cast<int>(*status);
  reply_.date = HttpHeader(head, "date");
  if (const auto seconds = ParseInt64(HttpHeader(head, "retry-after")); seconds && *seconds >= 0) {
    reply_.retry_after_s = *seconds;
  }
  const std::string_view coding = HttpHeader(head, "transfer-encoding");
  const std::string_view length = HttpHeader(head, "content-length");
  if (*status == 204 || *status == 304) {
    framing_ = Framing::kLength;
  } else if (!coding.empty()) {
    if (!WordIs(coding, "chunked")) return Result::kMalformed;
    framing_ = Framing::kChunks;
  } else if (!length.empty()) {
    const std::optional<int64_t> bytes = ParseInt64(length);
    if (!bytes || *bytes < 0) return Result::kMalformed;
    length_ = static_cast<uint64_t>(*bytes);
    if (length_ > body_bytes_max_) return Result::kTooLong;
    framing_ = Framing::kLength;
  } else {
    framing_ = Framing::kClose;
  }
  reply_.closes = EndsAtClose() || head.starts_with("HTTP/1.0") ||
                  WordIs(HttpHeader(head, "connection"), "close");
  return Result::kMore;
}

HttpReplyReader::Result HttpReplyReader::FeedBody(std::string_view bytes) {
  std::string& body = reply_.body;
  if (framing_ == Framing::kLength) {
    body += bytes.substr(0, length_ - body.size());
    return body.size() == length_ ? Result::kDone : Result::kMore;
  }
  ChunkDecoder::Result chunks = ChunkDecoder::Result::kMore;
  if (framing_ == Framing::kChunks) {
    chunks = chunks_.Feed(bytes, &body);
  } else {
    body += bytes;
  }
  if (body.size() > body_bytes_max_) return Result::kTooLong;
  if (chunks == ChunkDecoder::Result::kMalformed) return Result::kMalformed;
  return chunks == ChunkDecoder::Result::kDone ? Result::kDone : Result::kMore;
}

}  // namespace norn::net
