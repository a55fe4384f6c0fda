#pragma once
// The one place where a node is wired together: the engine, listeners, connections and services, over one Env. Both worlds start nodes
// through it.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/config/config.h"
#include "engine/env/env.h"
#include "engine/exec/dispatcher.h"
#include "engine/node/node.h"
#include "net/client/client_ports.h"
#include "net/client/connection_set.h"
#include "net/cluster/migrator.h"
#include "net/replication/replication.h"
#include "net/services/service.h"
#include "net/wire/tls_endpoint.h"
#include "net/wire/work_area.h"

namespace norn::net {

class BudgetEnforcer;

class Cluster;
namespace endpoint {
class Endpoint;
class FeedHub;
class Hub;
}  // namespace endpoint
class EndpointDrain;
class PeerPool;
class RoutedLinks;
class StopCarrier;

// What only the process around a node can do. Empty functions: there is nothing to do in this world.
struct ProcessHooks {
  // As NodeHooks::apply_effect, for what concerns the process: maxclients (descriptors), crash reports.
  std::function<absl::Status(config::Effect, const config::Options& after)> apply_effect;
  std::function<void(bool replica)> on_role;  // as NodeHooks::on_role
  std::function<void()> on_end;  // nothing can call the end off any more; executor 0, must not park
  // Parks until the endpoint may accept its first client. Any executor.
  std::function<void()> await_endpoint = {};
  // Returns lines as of INFO, for the metrics. Executor 0; may park.
  std::function<std::string()> more_figures = {};
};

class NodeHost {
 public:
  // `replication_host`: what replication may do to the node; null: nothing, and it says so.
  NodeHost(env::Env& env, config::Config config, HostFacts host = {},
           ReplicationHost* replication_host = nullptr);
  ~NodeHost();

  // Before Start.
  void SetProcessHooks(ProcessHooks hooks) { process_ = std::move(hooks); }

  // Listens, and starts the node's cron. Requires: called from a fiber on executor 0. Parks. An error names
  // the address that could not be had.
  absl::Status Start();

  enum class StopSignal : uint8_t { kTerminate, kInterrupt };
  // Ends the node as shutdown-on-sigterm or shutdown-on-sigint says. False: it serves on, because the disk failed or somebody
  // called the end off, and may be told again. `again`: by a second signal, which waits for replicas, but for nothing else. Requires: called from a fiber. Parks.
  bool Stop(StopSignal signal, bool again = false);

  Node& node() { return node_; }
  Replication& replication() { return *replication_; }
  // Null: cluster-enabled is no.
  ClusterView* cluster();
  // Returns null if this node has no such service.
  template <typename Kind>
  Kind* service() {
    for (const auto& one : services_) {
      if (auto* const found = dynamic_cast<Kind*>(one.get())) return found;
    }
    return nullptr;
  }

 private:
  struct PerExecutor {
    PerExecutor(Node& node, ExecutorState& state, TlsEndpoint& tls, ClusterView* cluster,
                const std::vector<ConnectionSet*>& all)
        : pool([&state] { return std::make_unique<Dispatcher>(state); }),
          connections(node, state, pool, all),
          migrator(state, tls, cluster) {}
    WorkAreaPool pool;
    std::unique_ptr<WorkAreaPool> endpoint_pool;   // in a cluster
    std::unique_ptr<WorkAreaPool> forwarded_pool;  // likewise
    ConnectionSet connections;
    Migrator migrator;
  };

  void MakeServices();
  // Calls `step` of each service, until one fails.
  absl::Status RunServices(absl::Status (Service::*step)());
  void StopListening();
  absl::Status ApplyEffect(config::Effect effect, const config::Config& after);
  absl::Status ApplyTls(const config::Options& after);
  // Passes a new connection from executor 0 to the executor that the balancer chooses.
  void Admit(std::unique_ptr<env::Stream> stream, PortKind port);
  // Serves it there on a fiber of its own. Never parks.
  void StartClient(Balancer::Placement placement, std::unique_ptr<env::Stream> stream,
                   PortKind port);
  // These two return false if the client is refused.
  bool Welcome(Balancer::Placement placement, std::unique_ptr<env::Stream> stream, PortKind port);
  // Serves a client that has its id, until it rests or leaves.
  bool Attend(Balancer::Placement placement, std::unique_ptr<env::Stream> stream, ClientId id,
              PortKind port, const std::vector<std::string>& names);
  // Returns nullopt if there are too many clients; one without TLS is told so.
  std::optional<ClientId> TakeClientId(ExecutorState& state, env::Stream& stream, bool tls);
  // For the clients of `metrics-port`, on executor 0.
  ClientEntrance MakeEntrance();
  // Null: there is no connection. `names`: of the certificate that the client showed.
  std::unique_ptr<env::Stream> Secure(uint32_t executor, std::unique_ptr<env::Stream> stream,
                                      PortKind port, std::vector<std::string>* names);
  std::unique_ptr<Connection> Connect(uint32_t executor, std::unique_ptr<env::Stream> stream,
                                      ClientId id, PortKind port);
  // Tells whether the login of a client of that port has to wait until this node has caught up.
  bool DefersLogin(PortKind port);
  // Logs a new client in by its certificate, or as the default user. Returns the error if it is to be closed, else nothing.
  std::string_view DecideLogin(Session& session);
  bool RefusedByProtectedMode(ExecutorState& state, env::Stream& stream);

  // ---- the endpoint ----
  void MakeEndpoint();
  void AddEndpointHooks(endpoint::Hub& hub);
  // Parks until the endpoint may accept clients on this executor.
  void AwaitEndpoint();
  std::unique_ptr<Connection> ConnectToEndpoint(uint32_t executor,
                                                std::unique_ptr<env::Stream> stream, ClientId id,
                                                PortKind port);
  // Serves a stream of another node's endpoint on a fiber of its own. Never parks.
  void AdmitForwarded(uint32_t executor, std::unique_ptr<env::Stream> stream, ClientId id);

  env::Env& env_;
  Node node_;
  TlsEndpoint tls_;
  std::unique_ptr<Replication> replication_;
  std::unique_ptr<BudgetEnforcer> budget_;
  std::unique_ptr<Cluster> cluster_;
  std::unique_ptr<PeerPool> peer_pool_;
  std::unique_ptr<RoutedLinks> routed_links_;
  std::unique_ptr<StopCarrier> stop_carrier_;
  std::unique_ptr<endpoint::Endpoint> endpoint_;
  std::unique_ptr<endpoint::FeedHub> feed_hub_;
  std::unique_ptr<EndpointDrain> drain_;
  std::vector<std::unique_ptr<Service>> services_;
  std::vector<ConnectionSet*> connection_sets_;  // of executors_
  std::vector<std::unique_ptr<PerExecutor>> executors_;
  ClientPorts ports_;
  ProcessHooks process_;
};

}  // namespace norn::net
