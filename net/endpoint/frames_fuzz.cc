// Any bytes are survived as frames, returns and replies, and replies end at the same places however they are cut.

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/base/check.h"
#include "net/endpoint/frames.h"
#include "net/endpoint/likely_keys.h"
#include "net/endpoint/reply_scanner.h"

namespace {

namespace endpoint = norn::net::endpoint;

std::vector<size_t> ReplyEnds(std::string_view bytes, size_t portion) {
  endpoint::ReplyScanner scanner;
  std::vector<size_t> ends;
  for (size_t at = 0; at < bytes.size();) {
    size_t taken = 0;
    const auto result = scanner.Scan(bytes.substr(at, portion), &taken);
    if (result == endpoint::ReplyScanner::Result::kMalformed) break;
    CHECK(taken > 0);
    at += taken;
    if (result == endpoint::ReplyScanner::Result::kWhole) ends.push_back(at);
  }
  return ends;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  CHECK(ReplyEnds(bytes, 1 + data[0] % 16) == ReplyEnds(bytes, bytes.size()));
  if (const auto returned = endpoint::Returned::Decode(bytes)) {
    CHECK(endpoint::Returned::Decode(returned->Encode()) == returned);
  }
  CHECK(endpoint::SecondArgOf(bytes).size() < bytes.size());
  std::string_view input = bytes;
  std::vector<std::string_view> payloads;
  for (endpoint::Frame frame; TakeFrame(&input, &frame) == endpoint::FrameResult::kFrame;) {
    CHECK(frame.payload.size() <= endpoint::kFramePayloadBytesMax);
    CHECK(endpoint::OwnerStatus::Decode(frame.payload).has_value() == (frame.payload.size() >= 48));
    payloads.push_back(frame.payload);
  }
  if (const auto context = endpoint::Context::Decode(payloads)) CHECK(context->db <= INT32_MAX);
  return 0;
}
