#pragma once
// A client's connection to one node of a cluster: commands go out as one pipeline, their replies come back, or the connection is
// lost and nobody knows which of them took effect.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/env/env.h"
#include "net/wire/resp_client.h"
#include "scenarios/testbed/checkers/history/history.h"
#include "scenarios/testbed/clients/connection_profile.h"

namespace norn::scenarios {

class Wire {
 public:
  explicit Wire(std::string address, ConnectionProfile profile = {})
      : address_(std::move(address)), profile_(std::move(profile)) {}

  const std::string& address() const { return address_; }
  bool connected() const { return client_.connected(); }
  // A connection, if there is none. Parks.
  bool Connect(env::Env& env, Duration timeout);
  // Gives a new connection the profile's state. False: it is closed. Requires: connected(), and logged in. Parks.
  bool Greet(env::Env& env, Duration timeout);
  // Selects the database, unless the last call on this connection did. False: it is closed. Requires: connected(). Parks.
  bool Select(env::Env& env, int64_t database, Duration timeout);
  // One reply for each command; nullopt: the connection is lost. Requires: connected(). Parks.
  std::optional<std::vector<net::Reply>> Call(env::Env& env, const std::vector<Words>& commands,
                                              Duration timeout);
  void Close() { client_.Close(); }

  // READONLY was said on this connection; the owner's business.
  bool readonly = false;

 private:
  const std::string address_;
  ConnectionProfile profile_;
  net::RespClient client_;
  int64_t database_ = 0;
};

}  // namespace norn::scenarios
