// Fuzzes the bytes from an API server: the response must not depend on how they are split, and any body must yield only strings that
// are safe in a request or a log line.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/base/check.h"
#include "net/services/elastic/kubernetes/api_objects.h"
#include "net/wire/http_reply.h"

namespace norn::net::elastic {
namespace {

std::optional<HttpReply> ReplyIn(std::string_view bytes, size_t portion) {
  HttpReplyReader reader;
  for (size_t at = 0; at < bytes.size(); at += portion) {
    const HttpReplyReader::Result result = reader.Feed(bytes.substr(at, portion));
    if (result == HttpReplyReader::Result::kDone) return reader.reply();
    if (result != HttpReplyReader::Result::kMore) return std::nullopt;
  }
  return reader.EndsAtClose() ? std::optional(reader.reply()) : std::nullopt;
}

void CheckBody(std::string_view body) {
  if (const std::optional<Scale> scale = ParseScale(body)) CHECK(IsApiWord(scale->version));
  if (const auto zones = ParseZones(body, "norn")) {
    for (const auto& pod : *zones) CHECK(pod.second.empty() || IsApiWord(pod.second));
  }
  CHECK(std::ranges::all_of(ApiMessage(body), [](char c) { return c >= ' ' && c <= '~'; }));
}

void CheckApiReply(std::string_view bytes, size_t portion) {
  const std::optional<HttpReply> whole = ReplyIn(bytes, bytes.size());
  CHECK(ReplyIn(bytes, portion) == whole);
  CheckBody(whole ? std::string_view(whole->body) : bytes);
}

}  // namespace
}  // namespace norn::net::elastic

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  norn::net::elastic::CheckApiReply({reinterpret_cast<const char*>(data), size}, 1 + size % 16);
  return 0;
}
