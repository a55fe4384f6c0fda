#pragma once
// BusDoor: turns connections into streams that may carry bus messages: TLS first, then the login (bus_login.h). Without a secret it
// lets every connection pass at once.
//
//   D1  Before its login, a connection costs a fiber and one frame, for at most 5 s.
//   D2  At most 128 and one for each member wait for their login. The oldest gives way, so idle strangers keep no node out.
//   D3  A refusal takes a second, since a node connects again as soon as its link ends.
//
// Lives on one executor. Calls park.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "engine/env/env.h"
#include "net/cluster/bus_login.h"
#include "net/cluster/bus_settings.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

struct BusStream {
  std::unique_ptr<env::Stream> stream;
  BusPeer peer = {};
};

class BusDoor {
 public:
  using OnRefused = std::function<void(std::string_view address, std::string_view why)>;

  // The references outlive it.
  BusDoor(env::Env& env, TlsEndpoint& tls, const BusSettings& settings, OnRefused on_refused)
      : env_(env), tls_(tls), settings_(settings), on_refused_(std::move(on_refused)) {}

  // Returns nullopt if the connection is not let in.
  std::optional<BusStream> Accept(std::unique_ptr<env::Stream> stream);
  // Connects to the node `expected`, or to any node if that is empty. Errors are those of TlsEndpoint::Connect and LogInOnBus, so
  // only a refused connection is Unavailable.
  absl::StatusOr<BusStream> Connect(const std::string& address, cluster::NodeId expected,
                                    Instant deadline);
  // Ends the logins that are awaited. Never parks.
  void CloseAll();

 private:
  class Waiting;

  void Refuse(env::Stream& stream, const std::string& address, std::string_view why);
  absl::StatusOr<BusStream> ConnectWithoutLogin(const std::string& address, Instant deadline);
  void Pause();

  env::Env& env_;
  TlsEndpoint& tls_;
  const BusSettings& settings_;
  const OnRefused on_refused_;
  uint64_t arrivals_ = 0;
  std::map<uint64_t, env::Stream*> waiting_;  // by arrival
  std::set<std::string> ended_login_;         // addresses that ended the last login there
};

}  // namespace norn::net
