#pragma once
// A node's end of TLS: which connections speak it, with which certificates. New options and new files take effect as a whole, for
// connections that begin later.
//
// Accept and Connect run on any executor, each with its own copy of what is in force; the rest on executor 0.

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/node/node.h"
#include "engine/tls/context.h"
#include "engine/tls/handshake_turns.h"
#include "engine/tls/stream.h"

namespace norn::net {

class TlsEndpoint {
 public:
  explicit TlsEndpoint(Node& node);
  ~TlsEndpoint();

  // Reads the files and puts them and the options in force, on every executor. InvalidArgument: names the option or file and the
  // reason; then all is as it was. Parks.
  absl::Status Apply(const config::Options& options);

  // What a connection is for decides whether it speaks TLS: tls-replication, tls-cluster.
  enum class Purpose : uint8_t { kReplication, kCluster };
  bool Secures(Purpose purpose) const;

  // As env::Network::Connect, with the handshake. FailedPrecondition: why there is no TLS with that host. Parks.
  // TCP doubles the pause between its SYNs, so an attempt that a host has not answered begins anew every few seconds. `is_wanted` is
  // asked before that, unless it is null, and may park. If it returns false, the result is DeadlineExceeded.
  absl::StatusOr<std::unique_ptr<env::Stream>> Connect(
      std::string_view address, Purpose purpose, Instant deadline,
      const std::function<bool()>& is_wanted = nullptr);
  // The handshake as the host; `purpose` kCluster asks for a certificate in any case, clients are asked by tls-auth-clients.
  // Null: there is none, and the log says why. Parks.
  std::unique_ptr<tls::Stream> Accept(std::unique_ptr<env::Stream> transport,
                                      tls::Stream::PeerCheck check);
  // What tls-auth-clients asks of clients.
  static tls::Stream::PeerCheck CheckOfClients(const config::Options& options) {
    using Check = tls::Stream::PeerCheck;
    if (options.tls_auth_clients == config::TlsAuthClients::kYes) return Check::kRequired;
    return options.tls_auth_clients == config::TlsAuthClients::kNo ? Check::kNone : Check::kIfShown;
  }

 private:
  struct PerExecutor;
  struct Settings {
    std::shared_ptr<const tls::Context> context = nullptr;
    bool replication = false;
    bool cluster = false;
  };

  absl::Status ApplyNow(const config::Options& options);
  void Publish(const Settings& settings);
  // Puts files that changed in force, every tls-auto-reload-interval; ends with the node.
  void WatchFiles();
  PerExecutor& Here() const { return *executors_[node_.env().executor().Current()]; }
  void NoteFailure(const std::string& peer, const absl::Status& why);

  Node& node_;
  std::vector<std::unique_ptr<PerExecutor>> executors_;
  // ---- executor 0's own ----
  config::Options options_;  // as they were last applied
  bool applying_ = false;
  bool watching_ = false;
  WaitQueue turn_;
  tls::Materials materials_;
  Settings settings_;
};

}  // namespace norn::net
