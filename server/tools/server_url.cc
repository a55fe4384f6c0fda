#include "server/tools/server_url.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "net/wire/http.h"

namespace norn::server {
namespace {

constexpr std::string_view kSchemeEnd = "://";
constexpr size_t kNone = std::string_view::npos;

absl::Status BadUrl(std::string_view reason) {
  return absl::InvalidArgumentError(
      fmt::format("{}. Write HOST:PORT or redis://[[USER]:PASSWORD@]HOST[:PORT]", reason));
}

// As in valkey-cli, a login without a colon is a password.
absl::Status ParseLogin(std::string_view login, ServerUrl* url) {
  const size_t colon = login.find(':');
  const auto user = net::PercentDecoded(colon == kNone ? "" : login.substr(0, colon));
  const auto password = net::PercentDecoded(colon == kNone ? login : login.substr(colon + 1));
  if (!user || !password) return BadUrl("a '%' in the URL's login must be written as %25");
  url->user = *user;
  if (!password->empty()) url->password = password;
  url->password_may_be_user = colon == kNone && !password->empty();
  return absl::OkStatus();
}

absl::Status ParseHostAndPort(std::string_view text, ServerUrl* url) {
  const bool is_ipv6 = text.starts_with('[') && text.find(']') != kNone;
  const std::string_view host = text.substr(0, is_ipv6 ? text.find(']') + 1 : text.find(':'));
  const std::string_view name = is_ipv6 ? host.substr(1, host.size() - 2) : host;
  const auto is_allowed = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           std::string_view(".-_:%").find(c) != kNone;
  };
  if (name.empty() || !std::ranges::all_of(name, is_allowed)) {
    return BadUrl("the URL has no valid host");
  }
  const std::string_view rest = text.size() == host.size() ? ":6379" : text.substr(host.size());
  const uint64_t port = rest.starts_with(':') ? ParseUint64(rest.substr(1)).value_or(0) : 0;
  if (port == 0 || port > UINT16_MAX) return BadUrl("the URL has no valid port");
  url->address = fmt::format("{}:{}", host, port);
  return absl::OkStatus();
}

// `path` is the text after "unix://". It is taken as an absolute path.
absl::StatusOr<ServerUrl> ParseUnixUrl(std::string_view path) {
  const bool has_slash = path.starts_with('/');
  if ((!has_slash && path.find('@') != kNone) || path.find('?') != kNone) {
    return absl::InvalidArgumentError("a unix:// URL must have no login and no query");
  }
  return ServerUrl{fmt::format("unix:{}{}", has_slash ? "" : "/", path)};
}

}  // namespace

absl::StatusOr<ServerUrl> ParseServerUrl(std::string_view text) {
  const size_t scheme_end = text.find(kSchemeEnd);
  if (scheme_end == kNone) {
    if (text.find('@') == kNone || text.starts_with("unix:")) return ServerUrl{std::string(text)};
    return BadUrl("an address with a login needs a scheme");
  }
  const std::string scheme = Lower(text.substr(0, scheme_end));
  if (scheme == "unix") return ParseUnixUrl(text.substr(scheme_end + kSchemeEnd.size()));
  ServerUrl url{.address = {}, .tls = scheme == "rediss" || scheme == "valkeys"};
  if (!url.tls && scheme != "redis" && scheme != "valkey") {
    return BadUrl("the URL's scheme must be redis, rediss, valkey, valkeys or unix");
  }
  text.remove_prefix(scheme_end + kSchemeEnd.size());
  // The last '@' ends the login, so that a password may have an unencoded '@' or '/'.
  if (const size_t at = text.rfind('@'); at != kNone) {
    if (absl::Status status = ParseLogin(text.substr(0, at), &url); !status.ok()) return status;
    text.remove_prefix(at + 1);
  }
  if (text.find_first_of("?#") != kNone) return BadUrl("the URL must have no query or fragment");
  if (const size_t slash = text.find('/'); slash != kNone) {
    const std::string_view path = text.substr(slash + 1);
    if (!path.empty() && !ParseUint64(path)) return BadUrl("the URL's path is no database number");
    url.names_database = !path.empty() && path != "0";
    text = text.substr(0, slash);
  }
  if (absl::Status status = ParseHostAndPort(text, &url); !status.ok()) return status;
  return url;
}

}  // namespace norn::server
