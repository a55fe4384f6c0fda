#pragma once
// What a client has shown to log in. Its connection keeps that, so that the login can be checked again when the node learns that its
// users were out of date.
//
// Belongs to the executor of the connection.

#include <cstdint>
#include <string>
#include <vector>

#include "engine/session/client_registry.h"

namespace norn {

struct ClientLogin {
  enum class Kind : uint8_t {
    kPending,   // an endpoint decides it once its node has caught up; no command runs before
    kConnect,   // by its certificate, or else as the default user
    kReset,     // as the default user
    kPassword,  // by AUTH or HELLO
  };

  // Returns null for a session without a connection.
  static ClientLogin* Of(const Session& session);

  Kind kind = Kind::kConnect;
  std::vector<std::string> certificate_names;
  std::string password_hash;  // of kPassword, as in acl::User::passwords
};

// A client that logs in.
class LoginHandle : public ClientHandle {
 public:
  virtual ClientLogin& login() = 0;
};

inline ClientLogin* ClientLogin::Of(const Session& session) {
  auto* const handle = dynamic_cast<LoginHandle*>(session.handle);
  return handle == nullptr ? nullptr : &handle->login();
}

}  // namespace norn
