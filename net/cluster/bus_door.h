#pragma once
// BusDoor: turns connections into streams that may carry bus messages: TLS first, then the login (bus_login.h). The settings say which
// connections may pass without a login.
//
//   D1  Before its login, a connection costs a fiber and one frame or header, for about 5 s at most.
//   D2  At most 128 and one for each member wait for their login. The oldest gives way, so idle strangers keep no node out.
//   D3  A refusal takes half a second or more, since a node connects again as soon as its link ends.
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

#include "absl/functional/function_ref.h"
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
  // Connects to the member `expected`, or to any node if that is empty. Errors are those of TlsEndpoint::Connect and LogInOnBus, so
  // only a refused connection is Unavailable.
  absl::StatusOr<BusStream> Connect(const std::string& address, cluster::NodeId expected,
                                    Instant deadline);
  // Ends the logins that are awaited. Never parks.
  void CloseAll();

 private:
  class Waiting;

  // Returns the peer, or an error as AcceptBusLogin does. PermissionDenied: protected mode refuses it.
  absl::StatusOr<BusPeer> Admit(env::Stream& stream, const std::string& host);
  // Tells whether the settings admit a peer, now or after a moment.
  bool AwaitAdmission(absl::FunctionRef<bool()> admits);
  void Refuse(env::Stream& stream, const std::string& address, const absl::Status& why,
              Duration pause);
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
