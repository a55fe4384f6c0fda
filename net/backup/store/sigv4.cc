#include "net/backup/store/sigv4.h"

#include <fmt/format.h>

#include "engine/base/hex.h"
#include "engine/base/sha256.h"
#include "net/backup/store/s3_text.h"
#include "net/wire/utc_time.h"

namespace norn::net::store {

std::string CanonicalQuery(const std::map<std::string, std::string>& parameters) {
  std::string query;
  for (const auto& [name, value] : parameters) {
    query += fmt::format("{}{}={}", query.empty() ? "" : "&", name, UriEncode(value));
  }
  return query;
}

std::string SignedHeaders(const SignedParts& request, const S3Keys& keys) {
  const std::string time = BasicIsoTime(request.unix_s);
  const std::string_view day = std::string_view(time).substr(0, time.find('T'));
  std::map<std::string_view, std::string_view> headers = {
      {"host", request.host}, {"x-amz-content-sha256", request.body_sha256}, {"x-amz-date", time}};
  if (!keys.session_token.empty()) headers.emplace("x-amz-security-token", keys.session_token);
  for (const auto& [name, value] : request.more_headers) headers.emplace(name, value);
  std::string names;
  std::string canonical_headers;
  std::string lines;
  for (const auto& [name, value] : headers) {
    names += fmt::format("{}{}", names.empty() ? "" : ";", name);
    canonical_headers += fmt::format("{}:{}\n", name, value);
    lines += fmt::format("{}: {}\r\n", name, value);
  }
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, request.path, request.query,
                  canonical_headers, names, request.body_sha256);
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", day, request.region);
  std::string key = "AWS4" + keys.secret_key;
  for (const std::string_view part :
       {day, request.region, std::string_view("s3"), std::string_view("aws4_request")}) {
    key = DecodeHexDigits(HmacSha256Hex(key, part));
  }
  const std::string signature = HmacSha256Hex(
      key, fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, Sha256Hex(canonical)));
  return fmt::format(
      "{}Authorization: AWS4-HMAC-SHA256 Credential={}/{},SignedHeaders={},Signature={}\r\n", lines,
      keys.access_key, scope, names, signature);
}

}  // namespace norn::net::store
