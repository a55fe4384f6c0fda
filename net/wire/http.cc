#include "net/wire/http.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "absl/strings/escaping.h"
#include "engine/base/check.h"
#include "engine/base/text.h"
#include "engine/base/words.h"

namespace norn::net {
namespace {

// Cuts the text up to `end`, or all, off the front of `rest`, together with `end`.
std::string_view CutHttpPart(std::string_view& rest, std::string_view end) {
  const std::string_view part = rest.substr(0, rest.find(end));
  rest.remove_prefix(std::min(part.size() + end.size(), rest.size()));
  return part;
}

std::string_view HttpPhrase(int status) {
  switch (status) {
    case 200:
      return "OK";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 411:
      return "Length Required";
    case 413:
      return "Content Too Large";
    case 415:
      return "Unsupported Media Type";
    case 417:
      return "Expectation Failed";
    case 422:
      return "Unprocessable Content";
    case 431:
      return "Request Header Fields Too Large";
    default:
      return "Service Unavailable";
  }
}

// Returns whether no DNS server decides where this Host points.
bool IsFixedHost(std::string_view host) {
  if (host.starts_with('[')) return true;
  host = host.substr(0, host.find(':'));
  return WordIs(host, "localhost") ||
         host.find_first_not_of("0123456789.") == std::string_view::npos;
}

}  // namespace

std::optional<HttpRequest> HttpRequest::Parse(std::string_view head) {
  std::string_view line = CutHttpPart(head, "\r\n");
  const std::string_view method = CutHttpPart(line, " ");
  const size_t target_end = line.rfind(" HTTP/1.");
  if (target_end == std::string_view::npos) return std::nullopt;
  std::string_view target = line.substr(0, target_end);
  const std::string_view path = CutHttpPart(target, "?");
  return HttpRequest{method, path, target, head, line.ends_with("1.0")};
}

std::string_view HttpHeader(std::string_view lines, std::string_view name) {
  for (std::string_view rest = lines; !rest.empty();) {
    std::string_view value = CutHttpPart(rest, "\r\n");
    if (!WordIs(CutHttpPart(value, ":"), name)) continue;
    value.remove_prefix(std::min(value.find_first_not_of(" \t"), value.size()));
    return value.substr(0, value.find_last_not_of(" \t") + 1);
  }
  return {};
}

std::optional<std::string> PercentDecoded(std::string_view text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      decoded += text[i];
      continue;
    }
    const std::string_view digits = text.substr(i + 1, 2);
    uint8_t byte = 0;
    const char* const end =
        std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16).ptr;
    if (end - digits.data() != 2) return std::nullopt;
    decoded += static_cast<char>(byte);
    i += 2;
  }
  return decoded;
}

std::string HttpRequest::Parameter(std::string_view name) const {
  for (std::string_view rest = query; !rest.empty();) {
    std::string_view value = CutHttpPart(rest, "&");
    if (CutHttpPart(value, "=") != name) continue;
    std::string text(value);
    std::ranges::replace(text, '+', ' ');
    return PercentDecoded(text).value_or(text);
  }
  return {};
}

std::optional<std::string_view> HttpRequest::OtherParameter(
    std::initializer_list<std::string_view> known) const {
  for (std::string_view rest = query; !rest.empty();) {
    std::string_view pair = CutHttpPart(rest, "&");
    if (pair.empty()) continue;
    const std::string_view name = CutHttpPart(pair, "=");
    if (std::ranges::count(known, name) == 0) return name;
  }
  return std::nullopt;
}

std::optional<HttpRequest::Login> HttpRequest::BasicLogin() const {
  std::string_view encoded = Header("authorization");
  if (!WordIs(CutHttpPart(encoded, " "), "basic")) return std::nullopt;
  std::string decoded;
  // The padding is not checked.
  if (!absl::Base64Unescape(ToAbsl(CutHttpPart(encoded, "=")), &decoded)) return std::nullopt;
  std::string_view password = decoded;
  const std::string_view user = CutHttpPart(password, ":");
  return Login{std::string(user), std::string(password)};
}

// Browsers add Origin to each POST and to what a script asks of another origin; a page cannot remove it (the Fetch standard).
bool HttpRequest::IsFromPage() const {
  if (!Header("origin").empty()) return true;
  const std::string_view site = Header("sec-fetch-site");
  const bool follows_link = method == "GET" && Header("sec-fetch-dest") == "document";
  return !site.empty() && site != "none" && !follows_link;
}

// A script can change some of these headers, but cannot keep its browser from sending Accept-Language.
bool HttpRequest::IsFromBrowserByName() const {
  if (IsFixedHost(Header("host"))) return false;
  // Node.js sends it too, and a browser's POST has Origin.
  for (std::string_view rest = headers; !rest.empty() && method != "POST";) {
    std::string_view line = CutHttpPart(rest, "\r\n");
    if (WordIs(CutHttpPart(line, ":"), "accept-language")) return true;
  }
  return !Header("referer").empty() || !Header("sec-fetch-site").empty() ||
         Header("user-agent").starts_with("Mozilla/");
}

ChunkDecoder::Result ChunkDecoder::Feed(std::string_view bytes, std::string* body) {
  constexpr size_t kLineBytesMax = 4096;
  while (!bytes.empty()) {
    if (data_left_ > 0) {
      const std::string_view data = bytes.substr(0, data_left_);
      body->append(data);
      data_left_ -= data.size();
      bytes.remove_prefix(data.size());
      continue;
    }
    const bool ends = bytes.find('\n') != std::string_view::npos;
    line_ += CutHttpPart(bytes, "\n");
    if (line_.size() > kLineBytesMax) return Result::kMalformed;
    if (!ends) break;
    if (!line_.ends_with('\r')) return Result::kMalformed;
    line_.pop_back();
    if (const Result result = TakeLine(line_); result != Result::kMore) return result;
    line_.clear();
  }
  return Result::kMore;
}

ChunkDecoder::Result ChunkDecoder::TakeLine(std::string_view line) {
  CHECK(data_left_ == 0);
  if (part_ == Part::kTrailer) return line.empty() ? Result::kDone : Result::kMore;
  if (part_ == Part::kDataEnd) {
    part_ = Part::kSize;
    return line.empty() ? Result::kMore : Result::kMalformed;
  }
  const std::string_view digits = line.substr(0, line.find_first_of("; \t"));
  const char* const end = digits.data() + digits.size();
  const auto [stop, error] = std::from_chars(digits.data(), end, data_left_, 16);
  if (error != std::errc() || stop != end) return Result::kMalformed;
  part_ = data_left_ == 0 ? Part::kTrailer : Part::kDataEnd;
  return Result::kMore;
}

std::string HttpResponse::Head(Framing framing) const {
  std::string end;
  if (framing == Framing::kLength) end = fmt::format("Content-Length: {}\r\n", body.size());
  if (framing == Framing::kChunks) end = "Transfer-Encoding: chunked\r\n";
  return fmt::format(
      "HTTP/1.1 {} {}\r\nContent-Type: {}\r\n{}{}Cache-Control: no-store\r\n"
      "Connection: close\r\n\r\n",
      status, HttpPhrase(status), type, end, more_headers);
}

}  // namespace norn::net
