#pragma once
// The one place where a node is wired together: engine, listeners, connections, over one Env. Both worlds start nodes
// through it.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/config/config.h"
#include "engine/env/env.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/shard/dispatcher.h"
#include "net/attendance.h"
#include "net/backup/snapshot_offer.h"
#include "net/cluster/cluster.h"
#include "net/metrics_server.h"
#include "net/migrator.h"
#include "net/replication/replication.h"
#include "net/wire/address_text.h"
#include "net/wire/tls_endpoint.h"
#include "net/wire/work_area.h"

namespace norn::net {

class BudgetEnforcer;

namespace elastic {
class Elastic;
}  // namespace elastic
namespace endpoint {
class Endpoint;
class FeedHub;
class Hub;
}  // namespace endpoint
class Bookkeeper;
class EndpointDrain;
class PeerPool;
class RoutedLinks;
class SentinelPort;
class Spread;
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

  // Listens on every executor and starts the node's cron. Requires: called from a fiber on executor 0. Parks. An error names
  // the address that could not be had.
  absl::Status Start();

  enum class StopSignal : uint8_t { kTerminate, kInterrupt };
  // Ends the node as shutdown-on-sigterm or shutdown-on-sigint says. False: it serves on, because the disk failed or somebody
  // called the end off, and may be told again. `again`: by a second signal, which waits for replicas, but for nothing else. Requires: called from a fiber. Parks.
  bool Stop(StopSignal signal, bool again = false);

  // As /ready says. Executor 0; may park.
  bool IsReady() { return metrics_.Ready().status == HttpResponse().status; }

  Node& node() { return node_; }
  Replication& replication() { return *replication_; }
  // Null: cluster-enabled is no.
  Cluster* cluster() { return cluster_.get(); }
  elastic::Elastic* elastic() { return elastic_.get(); }

 private:
  // By which port a client comes.
  struct Door {
    enum class Kind : uint8_t { kNode, kEndpoint, kEndpointReads };
    Kind kind = Kind::kNode;
    bool tls = false;
  };
  struct OpenAddress {
    std::string address;
    std::unique_ptr<env::Listener> listener;
  };
  struct PerExecutor {
    PerExecutor(Node& node, ExecutorState& state, TlsEndpoint& tls, Cluster* cluster,
                const std::vector<Attendance*>& all)
        : pool([&state] { return std::make_unique<Dispatcher>(state); }),
          attendance(node, state, pool, all),
          migrator(state, tls, cluster),
          opening(state.env.executor()) {}
    WorkAreaPool pool;
    std::unique_ptr<WorkAreaPool> endpoint_pool;  // in a cluster
    std::unique_ptr<WorkAreaPool> stand_in_pool;  // likewise
    Attendance attendance;
    Migrator migrator;
    std::vector<OpenAddress> listeners;
    bool open = false;  // connections are served (OpenDoors)
    WaitQueue opening;
  };

  // Listens where `options` say and nowhere else. After an error it listens where it did before.
  absl::Status Listen(const config::Options& options);
  absl::Status ListenAnew(const std::vector<BindAddress>& places,
                          const env::ListenOptions& options);
  absl::Status ListenOnAll(std::vector<BindAddress> places, const env::ListenOptions& options);
  absl::Status ListenOnEvery(const std::string& address, const env::ListenOptions& options);
  void CloseAddresses(const std::vector<std::string>& addresses);
  void StopListening();
  // For a shutdown. Both park.
  void CloseClientPorts(bool only_endpoint);
  void ReopenClientPorts();
  // Connections that came before are served from now on, and all that follow. Executor 0; never parks.
  void OpenDoors();
  absl::Status ApplyEffect(config::Effect effect, const config::Config& after);
  absl::Status ApplyTls(const config::Options& after);
  void WarnIfOpenToAll();
  void AcceptLoop(uint32_t executor, env::Listener* listener, Door door);
  void Admit(uint32_t executor, std::unique_ptr<env::Stream> stream, Door door);
  void Welcome(uint32_t executor, std::unique_ptr<env::Stream> stream, Door door);
  // Serves a client that has its id, until it rests or leaves.
  void Attend(uint32_t executor, std::unique_ptr<env::Stream> stream, ClientId id, Door door,
              const std::vector<std::string>& names);
  // Returns nullopt if there are too many clients; one without TLS is told so.
  std::optional<ClientId> TakeClientId(ExecutorState& state, env::Stream& stream, bool tls);
  // For the clients of `metrics-port`, on executor 0.
  ClientEntrance MakeEntrance();
  // Null: there is no connection. `names`: of the certificate that the client showed.
  std::unique_ptr<env::Stream> Secure(uint32_t executor, std::unique_ptr<env::Stream> stream,
                                      Door door, std::vector<std::string>* names);
  std::unique_ptr<Connection> Connect(uint32_t executor, std::unique_ptr<env::Stream> stream,
                                      ClientId id, Door door);
  // Tells whether the login of a client of that port has to wait until this node has caught up.
  bool DefersLogin(Door door);
  // Logs a new client in by its certificate, or as the default user. Returns the error if it is to be closed, else nothing.
  std::string_view DecideLogin(Session& session);
  bool RefusedByProtectedMode(ExecutorState& state, env::Stream& stream);

  // ---- node_host_endpoint.cc ----
  void MakeEndpoint();
  void AddEndpointHooks(endpoint::Hub& hub);
  static absl::Status CheckEndpointPorts(const config::Options& options);
  std::unique_ptr<Connection> ConnectToEndpoint(uint32_t executor,
                                                std::unique_ptr<env::Stream> stream, ClientId id,
                                                Door door);
  // Serves a stream of another node's endpoint on a fiber of its own. Never parks.
  void AdmitStandIn(uint32_t executor, std::unique_ptr<env::Stream> stream, ClientId id);

  env::Env& env_;
  Node node_;
  TlsEndpoint tls_;
  std::unique_ptr<Replication> replication_;
  std::unique_ptr<BudgetEnforcer> budget_;
  std::unique_ptr<Cluster> cluster_;
  std::unique_ptr<backup::SnapshotOffer> snapshot_offer_;
  std::unique_ptr<PeerPool> peer_pool_;
  std::unique_ptr<RoutedLinks> routed_links_;
  std::unique_ptr<Spread> spread_;
  std::unique_ptr<Bookkeeper> bookkeeper_;
  std::unique_ptr<StopCarrier> stop_carrier_;
  std::unique_ptr<endpoint::Endpoint> endpoint_;
  std::unique_ptr<endpoint::FeedHub> feed_hub_;
  std::unique_ptr<EndpointDrain> drain_;
  std::unique_ptr<SentinelPort> sentinel_;
  std::unique_ptr<elastic::Elastic> elastic_;
  MetricsServer metrics_{node_, tls_, MakeEntrance()};
  std::vector<Attendance*> attendances_;  // of executors_
  std::vector<std::unique_ptr<PerExecutor>> executors_;
  std::vector<std::string> addresses_;  // that every executor listens on
  ProcessHooks process_;
};

}  // namespace norn::net
