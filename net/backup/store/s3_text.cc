#include "net/backup/store/s3_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace norn::net::store {
namespace {

std::string PercentEncode(std::string_view text, std::string_view also_kept) {
  std::string encoded;
  for (const char c : text) {
    const bool is_alphanumeric =
        (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (is_alphanumeric || also_kept.find(c) != std::string_view::npos) {
      encoded += c;
    } else {
      encoded += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return encoded;
}

std::string DecodeEntities(std::string_view text) {
  constexpr std::pair<std::string_view, char> kEntities[] = {
      {"&amp;", '&'},   {"&lt;", '<'},  {"&gt;", '>'},  {"&quot;", '"'},
      {"&apos;", '\''}, {"&#34;", '"'}, {"&#39;", '\''}};
  std::string decoded;
  while (!text.empty()) {
    const auto* const entity = std::ranges::find_if(
        kEntities, [text](const auto& known) { return text.starts_with(known.first); });
    const bool is_entity = entity != std::end(kEntities);
    decoded += is_entity ? entity->second : text.front();
    text.remove_prefix(is_entity ? entity->first.size() : 1);
  }
  return decoded;
}

}  // namespace

std::string UriEncode(std::string_view text) { return PercentEncode(text, "-._~"); }

std::string UriEncodePath(std::string_view path) { return PercentEncode(path, "-._~/"); }

std::vector<std::string> XmlTexts(std::string_view xml, std::string_view tag) {
  const std::string open = fmt::format("<{}>", tag);
  const std::string close = fmt::format("</{}>", tag);
  std::vector<std::string> texts;
  for (size_t at = xml.find(open); at != std::string_view::npos; at = xml.find(open)) {
    xml.remove_prefix(at + open.size());
    const size_t end = xml.find(close);
    if (end == std::string_view::npos) break;
    texts.push_back(DecodeEntities(xml.substr(0, end)));
    xml.remove_prefix(end);
  }
  return texts;
}

std::string XmlText(std::string_view xml, std::string_view tag) {
  std::vector<std::string> texts = XmlTexts(xml, tag);
  return texts.empty() ? std::string() : std::move(texts.front());
}

std::string DescribeS3Error(int status, std::string_view body) {
  constexpr size_t kShownBytesMax = 300;
  std::string text = std::to_string(status);
  if (const std::string code = XmlText(body, "Code"); !code.empty()) {
    text += fmt::format(" {}: {}", code, XmlText(body, "Message"));
  }
  text.resize(std::min(text.size(), kShownBytesMax));
  std::ranges::replace_if(
      text, [](char c) { return c < ' ' || c > '~'; }, '?');
  return text;
}

// A new bucket replies 307 until its name has spread in DNS.
bool IsTransientReply(int status, std::string_view body) {
  if (status >= 500 || status == 429 || status == 408 || status == 307) return true;
  constexpr std::string_view kCodes[] = {"BadDigest",
                                         "ConditionalRequestConflict",
                                         "IDPCommunicationError",
                                         "IncompleteBody",
                                         "InternalError",
                                         "OperationAborted",
                                         "PriorRequestNotComplete",
                                         "RequestLimitExceeded",
                                         "RequestTimeout",
                                         "RequestTimeoutException",
                                         "ServiceUnavailable",
                                         "SlowDown",
                                         "TooManyRequestsException",
                                         "XAmzContentSHA256Mismatch"};
  const std::string code = XmlText(body, "Code");
  return code.find("Throttl") != std::string::npos || std::ranges::count(kCodes, code) > 0;
}

bool IsHeaderWord(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

}  // namespace norn::net::store
