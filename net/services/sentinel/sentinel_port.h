#pragma once
// `sentinel-port` and `sentinel-tls-port`: listens on the addresses of `bind`, serves each client on a fiber, and tells subscribers
// when the view changes. Its clients count towards maxclients.
//
// Lives on executor 0, beside the cluster's view, so a long script delays no answer.

#include "absl/status/status.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "net/cluster/cluster_view.h"
#include "net/peer/peer_pool.h"
#include "net/services/sentinel/sentinel_session.h"
#include "net/services/service.h"
#include "net/wire/output.h"
#include "net/wire/tls_endpoint.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace norn::net {

// Returns an error if cluster-single-shard or the options of the Sentinel port cannot be honoured.
absl::Status CheckSentinelOptions(const config::Options& options);

class SentinelPort final : public Service, private SentinelHost {
 public:
  explicit SentinelPort(const ServiceContext& service);

  // ---- Service ----
  // Listens, if a port is set. An error names the address.
  absl::Status Start() override;
  void Stop() override;
  std::string ClusterInfoLines() override { return listeners_.empty() ? "" : InfoLines(); }

 private:
  struct Client {
    Client(SentinelHost& host, env::Executor& executor, env::Stream& transport,
           SentinelAudience audience, ClientId id)
        : stream(transport),
          output(executor, transport),
          session(host, std::move(audience), id.value) {}
    env::Stream& stream;
    Output output;
    SentinelSession session;
    // Protected mode admitted this client based on users that may be out of date.
    bool recheck = false;
    bool killed = false;
    Instant created;
    Instant last_command_at;
  };

  // ---- SentinelHost ----
  SentinelView View(const SentinelAudience& audience) override;
  std::string_view Password() override { return options().sentinel_password; }
  std::string_view PreviousPassword() override { return options().sentinel_password_previous; }
  const acl::Users& Users() override { return *node_.state(0).users; }
  bool MayLackUsers() override;
  const config::Options& Options() override { return options(); }
  std::vector<ClientInfo> Clients() override;
  void Kill(ClientId client) override;
  void Pause(Duration time) override { paused_until_ = std::max(paused_until_, Now() + time); }
  std::string InfoSection(std::string_view name) override;
  void RunHandler(const CommandSpec& spec, std::span<const std::string_view> args, Session& session,
                  ReplyWriter& reply) override;
  std::string Failover() override;

  absl::Status Listen(int64_t port, bool tls);
  void AcceptLoop(env::Listener& listener, bool tls);
  void Welcome(std::unique_ptr<env::Stream> stream, bool tls);
  bool IsProtectedFrom(std::string_view peer);
  // Returns false if protected mode refuses the client by the users that this node has by now.
  bool StaysAdmitted(Client& client);
  void Converse(Client& client);
  // Publishes changes while the node runs.
  void Watch();
  void Publish(const SentinelAudience& audience, const std::vector<SentinelMessage>& messages);
  // Asks the replica itself, since the bus reports a broken link late. Parks.
  bool LacksLink(const std::string& replica);
  std::string InfoLines();
  const config::Options& options() { return node_.state(0).options(); }
  Instant Now() { return node_.env().clock().Now(); }

  Node& node_;
  ClusterView& cluster_;
  PeerPool& peers_;
  TlsEndpoint& tls_;
  std::vector<std::unique_ptr<env::Listener>> listeners_;
  std::map<uint64_t, Client*> clients_;  // by id
  // What each kind of subscriber was last told. It stays while the view is not reliable.
  std::map<SentinelAudience, SentinelView> told_;
  WaitQueue subscribed_;
  Instant started_;
  Instant paused_until_ = Instant::Past();
  uint64_t connections_ = 0;
  uint64_t rejected_ = 0;
  uint64_t commands_ = 0;
  uint64_t failovers_ = 0;
};

}  // namespace norn::net
