#pragma once
// The tool's connection to one server. One fiber; every call parks.

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/env/env.h"
#include "net/peer/login.h"
#include "net/wire/resp_client.h"

namespace norn::net::compare {

struct Dialer {
  std::function<absl::StatusOr<std::unique_ptr<env::Stream>>(std::string_view address, Instant)>
      connect;
  // Tried in this order. The two servers may want different ones, or none: that is one of the things to report.
  std::vector<Credentials> credentials;
};

class ServerLink {
 public:
  using Command = std::vector<std::string_view>;

  // Errors name the address, and never a password.
  static absl::StatusOr<ServerLink> Open(env::Env& env, const Dialer& dialer, std::string address);

  const std::string& address() const { return address_; }
  // Why replies are missing: the first command without a reply closes the link.
  const absl::Status& status() const { return status_; }

  // Without a reply, returns an error reply and sets status().
  Reply Ask(const Command& command) { return std::move(AskAll({command})[0]); }
  // As one pipeline.
  std::vector<Reply> AskAll(const std::vector<Command>& commands);

 private:
  ServerLink(env::Env& env, std::string address, std::unique_ptr<env::Stream> stream)
      : env_(&env), address_(std::move(address)), client_(std::move(stream)) {}

  env::Env* env_;
  std::string address_;
  RespClient client_;
  absl::Status status_;
};

}  // namespace norn::net::compare
