// How NodeHost wires the endpoint: its clients' connections, and the connections that represent the clients of other
// nodes.

#include <new>
#include <utility>

#include "engine/fiber/spawn.h"
#include "engine/session/endpoint_ids.h"
#include "net/client/connection.h"
#include "net/cluster/cluster.h"
#include "net/endpoint/client.h"
#include "net/endpoint/endpoint.h"
#include "net/endpoint/endpoint_drain.h"
#include "net/endpoint/endpoint_service.h"
#include "net/endpoint/forwarded_service.h"
#include "net/endpoint/owner_link.h"
#include "net/endpoint/push/feed_hub.h"
#include "net/endpoint/push/push_hook.h"
#include "net/endpoint/whole/whole_hook.h"
#include "net/node_host.h"

namespace norn::net {
namespace {

// Each client that waits for another node holds one.
constexpr size_t kKeptEndpointAreas = 256;

}  // namespace

void NodeHost::MakeEndpoint() {
  const endpoint::Surroundings around{node_, *replication_, tls_, cluster_->peers(),
                                      [this](Session& session) { return DecideLogin(session); }};
  endpoint_ = std::make_unique<endpoint::Endpoint>(around, cluster_->member());
  feed_hub_ = std::make_unique<endpoint::FeedHub>(endpoint_->hub(0));
  drain_ = std::make_unique<EndpointDrain>(
      node_, *endpoint_,
      EndpointDrain::Ports{.close = [this](bool only_endpoint) { CloseClientPorts(only_endpoint); },
                           .reopen = [this] { ReopenClientPorts(); }});
  node_.SetClientDrain(*drain_);
  for (uint32_t i = 0; i < node_.executor_count(); ++i) {
    endpoint::Hub& hub = endpoint_->hub(i);
    AddEndpointHooks(hub);
    PerExecutor& here = *executors_[i];
    here.endpoint_pool = std::make_unique<WorkAreaPool>(
        [&hub] { return std::make_unique<endpoint::EndpointService>(hub); }, kKeptEndpointAreas);
    here.forwarded_pool = std::make_unique<WorkAreaPool>(
        [this, i] { return std::make_unique<endpoint::ForwardedService>(endpoint_->hub(i)); });
    const auto serve = [this, i](env::Stream& stream, const Session& link, std::string_view first) {
      endpoint::ServeOwnerLink(endpoint_->AwaitHub(), stream, link, first,
                               [this, i](std::unique_ptr<env::Stream> linked, ClientId id) {
                                 AdmitForwarded(i, std::move(linked), id);
                               });
    };
    here.connections.SetEndpoint({here.endpoint_pool.get(), serve});
  }
}

// The first hook that claims a command handles it.
void NodeHost::AddEndpointHooks(endpoint::Hub& hub) {
  for (const auto& one : services_) one->OnEndpoint(hub);
  hub.AddHook(std::make_unique<endpoint::PushHook>(*feed_hub_));
  hub.AddHook(std::make_unique<endpoint::WholeHook>());
}

// Listeners of one node share an address, so the transport would not object.
absl::Status NodeHost::CheckEndpointPorts(const config::Options& options) {
  if (options.endpoint_port == 0 && options.endpoint_read_port == 0) return absl::OkStatus();
  if (!options.cluster_enabled) {
    return absl::InvalidArgumentError("endpoint-port and endpoint-read-port need cluster-enabled");
  }
  const auto is_taken = [&](int64_t port) {
    return port != 0 && (port == options.port || port == options.tls_port ||
                         port == options.metrics_port || port == options.cluster_port ||
                         port == options.sentinel_port || port == options.sentinel_tls_port ||
                         options.endpoint_port == options.endpoint_read_port);
  };
  if (!is_taken(options.endpoint_port) && !is_taken(options.endpoint_read_port)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError("endpoint-port and endpoint-read-port need ports of their own");
}

std::unique_ptr<Connection> NodeHost::ConnectToEndpoint(uint32_t executor,
                                                        std::unique_ptr<env::Stream> stream,
                                                        ClientId id, PortKind port) {
  const cluster::NodeId& self = endpoint_->hub(executor).map().self();
  auto connection = std::make_unique<Connection>(
      node_, *replication_, node_.state(executor), *executors_[executor]->endpoint_pool,
      std::move(stream), EndpointClientId(self.view(), id));
  Session& session = connection->session();
  session.tls = port.tls;
  session.endpoint.routed = true;
  connection->Extend(std::make_unique<endpoint::Client>(
      endpoint_->hubs(), session, port.kind == PortKind::Kind::kEndpointReads));
  return connection;
}

void NodeHost::AdmitForwarded(uint32_t executor, std::unique_ptr<env::Stream> stream, ClientId id) {
  PerExecutor& here = *executors_[executor];
  ExecutorState& state = node_.state(executor);
  auto connection = std::make_unique<Connection>(node_, *replication_, state, *here.forwarded_pool,
                                                 std::move(stream), id);
  Session& session = connection->session();
  session.endpoint.forwarded = session.endpoint.routed = session.pinned = true;
  session.LogOut(session.user);  // until the endpoint names the user
  try {
    SpawnFiber(env_.executor(), [&here, own = std::move(connection)]() mutable {
      here.connections.Serve(std::move(own));
    });
  } catch (const std::bad_alloc&) {
    state.log.Warning("Forwarded client refused: no memory for its stack (fiber-stack-size)");
  }
}

}  // namespace norn::net
