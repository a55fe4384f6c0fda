#pragma once
// Parses the address that a tool is given: HOST:PORT, unix:PATH, unix://PATH, or a URL as valkey-cli takes it.

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace norn::server {

struct ServerUrl {
  std::string address;  // as env::Network takes it
  bool tls = false;
  std::string user = {};
  std::optional<std::string> password = {};
  bool names_database = false;        // the path is a database other than 0
  bool password_may_be_user = false;  // the login is one word without a colon
};

// Parses SCHEME://[[USER:]PASSWORD@]HOST[:PORT][/DB], where SCHEME is redis, rediss, valkey or valkeys, and the login may be
// percent-encoded. Text without "://" is the address itself. InvalidArgument: the message never repeats any part of `text`.
absl::StatusOr<ServerUrl> ParseServerUrl(std::string_view text);

}  // namespace norn::server
