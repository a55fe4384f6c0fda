#pragma once
// `sentinel-port` and `sentinel-tls-port`: listens on the addresses of `bind`, serves each client on a fiber, and tells subscribers
// when the view changes. Its clients count towards maxclients.
//
// Lives on executor 0, beside the cluster's view, so a long script delays no answer.

#include "absl/status/status.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "net/cluster/cluster.h"
#include "net/peer/peer_pool.h"
#include "net/sentinel/sentinel_session.h"
#include "net/wire/output.h"
#include "net/wire/tls_endpoint.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace norn::net {

// Returns why cluster-single-shard or the options of Sentinel's port cannot be kept.
absl::Status CheckSentinelOptions(const config::Options& options);

class SentinelPort final : private SentinelHost {
 public:
  // All arguments outlive it.
  SentinelPort(Node& node, Cluster& cluster, PeerPool& peers, TlsEndpoint& tls);

  // Listens, if a port is set. An error names the address. Requires: the cluster has started.
  absl::Status Start();
  void Stop();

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
    // Protected mode has admitted it by users that may be out of date.
    bool recheck = false;
  };

  // ---- SentinelHost ----
  SentinelView View(const SentinelAudience& audience) override;
  std::string_view Password() override { return options().sentinel_password; }
  std::string_view PreviousPassword() override { return options().sentinel_password_previous; }
  acl::UserRef FindUser(std::string_view name) override;
  bool MayLackUsers() override;
  std::string ClientLines() override;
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
  std::string InfoLines();
  const config::Options& options() { return node_.state(0).options(); }
  Instant Now() { return node_.env().clock().Now(); }

  Node& node_;
  Cluster& cluster_;
  PeerPool& peers_;
  TlsEndpoint& tls_;
  std::vector<std::unique_ptr<env::Listener>> listeners_;
  std::map<uint64_t, Client*> clients_;  // by id
  // What each kind of subscriber was last told. It stays while the view is not reliable.
  std::map<SentinelAudience, SentinelView> told_;
  WaitQueue subscribed_;
  uint64_t commands_ = 0;
  uint64_t failovers_ = 0;
};

}  // namespace norn::net
