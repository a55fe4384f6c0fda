#pragma once
// A tool's connection to one server. One fiber; every call parks.

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/env/env.h"
#include "net/peer/login.h"
#include "net/wire/resp_client.h"

namespace norn::net {

using InfoFields = std::map<std::string, std::string, std::less<>>;
// Parses the reply to INFO or CLUSTER INFO.
InfoFields ParseInfoFields(const std::string& text);

struct Dialer {
  std::function<absl::StatusOr<std::unique_ptr<env::Stream>>(std::string_view address, Instant)>
      connect;
  // Tried in this order, until one may run `rights_probe`. Servers may want different ones, or none.
  std::vector<Credentials> credentials;
  // The addresses that the operator has named. Any other server gets a login only when it refuses a command without one: a node that
  // a cluster lists may have joined without knowing a password. Empty: every server gets the login at once.
  std::vector<std::string> named_addresses = {};
  // By rename-command: the new names by the old ones in lower case. Ask uses one where a server does not know the old one.
  std::map<std::string, std::string> renames = {};
  std::vector<std::string_view> rights_probe = {"INFO", "server"};
};

class ServerLink {
 public:
  using Command = std::vector<std::string_view>;

  // The dialer must outlive the link. Errors name the address, and never a password. No call waits beyond `until`.
  // ResourceExhausted: the server has no room for another client. PermissionDenied: it is in protected mode.
  static absl::StatusOr<ServerLink> Open(env::Env& env, const Dialer& dialer, std::string address,
                                         Instant until = Instant::Never());

  const std::string& address() const { return address_; }
  // The user that it is logged in as.
  const std::string& user() const { return user_; }
  // Why replies are missing: the first command without a reply closes the link.
  const absl::Status& status() const { return status_; }

  // Without a reply, returns an error reply and sets status().
  Reply Ask(const Command& command);
  // As one pipeline. It runs twice if the server turns out to want a login, so it must change nothing.
  std::vector<Reply> AskAll(const std::vector<Command>& commands);

 private:
  ServerLink(env::Env& env, const Dialer& dialer, std::string address,
             std::unique_ptr<env::Stream> stream)
      : env_(&env), dialer_(&dialer), address_(std::move(address)), client_(std::move(stream)) {}

  void LogIn();
  std::vector<Reply> Exchange(const std::vector<Command>& commands);

  env::Env* env_;
  const Dialer* dialer_;
  std::string address_;
  std::string user_ = "default";
  bool defers_login_ = false;
  RespClient client_;
  Instant until_ = Instant::Never();
  absl::Status status_;
};

}  // namespace norn::net
