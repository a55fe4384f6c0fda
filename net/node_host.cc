#include "net/node_host.h"

#include <fmt/format.h>

#include <algorithm>
#include <new>
#include <utility>

#include "engine/acl/users.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/shared_config_control.h"
#include "engine/config/budget_plan.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/families/connection/authentication.h"
#include "engine/families/timeseries/series_defaults.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/session/endpoint_ids.h"
#include "net/client/budget_enforcer.h"
#include "net/client/connection.h"
#include "net/cluster/cluster.h"
#include "net/cluster/routed_links.h"
#include "net/cluster/stop_carrier.h"
#include "net/endpoint/client.h"
#include "net/endpoint/endpoint.h"
#include "net/endpoint/endpoint_drain.h"
#include "net/endpoint/endpoint_service.h"
#include "net/endpoint/forwarded_service.h"
#include "net/endpoint/owner_link.h"
#include "net/endpoint/push/feed_hub.h"
#include "net/endpoint/push/push_hook.h"
#include "net/endpoint/whole/whole_hook.h"
#include "net/peer/peer_pool.h"
#include "net/service_list.h"

namespace norn::net {
namespace {

constexpr std::string_view kNoMemoryForClient =
    "OOM the process is too close to its memory limit for another client";
constexpr size_t kClientsAlwaysAdmitted = 16;  // of one executor
constexpr std::string_view kTooManyClients = "ERR max number of clients reached";
// How long the first clients wait for a start that takes its time, before they are told that it does.
constexpr Duration kAcceptDelayMax = Duration::Seconds(2);
// Each client that waits for another node holds one.
constexpr size_t kKeptEndpointAreas = 256;

void SendLastWords(env::Stream& stream, std::string_view error) {
  const std::string line = fmt::format("-{}\r\n", error);
  stream.Write({line.data(), line.size()}, Instant::Past());
  stream.ShutdownWrite();
}

bool IsLoopback(std::string_view peer) {
  return peer.starts_with("127.") || peer.starts_with("[::1]") || peer.starts_with("unix:");
}

// Tells whether clients of other machines are refused.
bool IsProtected(const ExecutorState& state) {
  return state.options().protected_mode &&
         acl::Find(*state.users, acl::kDefaultUser)->needs_no_password();
}

// `effect` is nullopt at the start.
absl::Status CheckServiceOptions(const config::Options& options,
                                 std::optional<config::Effect> effect = std::nullopt) {
  for (const ServiceKind& kind : ServiceKinds()) {
    const bool applies = !effect || kind.checked_effects.empty() ||
                         std::ranges::count(kind.checked_effects, *effect) > 0;
    if (kind.check_options == nullptr || !applies) continue;
    if (absl::Status status = kind.check_options(options); !status.ok()) return status;
  }
  return absl::OkStatus();
}

constexpr std::string_view kProtectedMode =
    "DENIED Running in protected mode because protected mode is enabled and no password is set for "
    "the default user. In this mode connections are only accepted from the loopback interface. If "
    "you want to connect from external computers, you may adopt one of the following solutions: 1) "
    "Just disable protected mode sending the command 'CONFIG SET protected-mode no' from the "
    "loopback interface by connecting from the same host the server is running, however MAKE SURE "
    "it's not publicly accessible from internet if you do so. Use CONFIG REWRITE to make this "
    "change permanent. 2) Alternatively you can just disable the protected mode by editing the "
    "configuration file, and setting the protected mode option to 'no', and then restarting the "
    "server. 3) If you started the server manually just for testing, restart it with the "
    "'--protected-mode no' option. 4) Set up an authentication password for the default user. "
    "In a container, that is '--requirepass PASSWORD', or the variable NORN_REQUIREPASS; "
    "NORN_PROTECTED_MODE=no admits every client without one. NOTE: "
    "You only need to do one of the above things in order for the server to start accepting "
    "connections from the outside.";

}  // namespace

NodeHost::NodeHost(env::Env& env, config::Config config, HostFacts host,
                   ReplicationHost* replication_host)
    : env_(env),
      node_(env, std::move(config), std::move(host)),
      tls_(node_),
      ports_(node_, {.await_endpoint = [this] { AwaitEndpoint(); },
                     .admit = std::bind_front(&NodeHost::Admit, this)}) {
  if (replication_host == nullptr) replication_host = &node_.replication_host();
  replication_ = std::make_unique<Replication>(node_, *replication_host, tls_);
  node_.replication_host().Attach(replication_->stream(), [this] { replication_->OnLogSynced(); });
  node_.SetReplication(*replication_);
  if (node_.config().options.cluster_enabled) {
    cluster_ = std::make_unique<Cluster>(node_, *replication_, tls_);
    node_.parts().cluster = cluster_.get();
    stop_carrier_ = std::make_unique<StopCarrier>(node_, *cluster_, *replication_);
    node_.SetClusterExit(*stop_carrier_);
    peer_pool_ = std::make_unique<PeerPool>(node_, tls_, cluster_->peers());
    routed_links_ = std::make_unique<RoutedLinks>(node_, *cluster_, *peer_pool_);
  }
  Cluster* const of_slots = node_.state(0).slot_rules ? cluster_.get() : nullptr;
  if (of_slots != nullptr) node_.parts().peers = routed_links_.get();
  MakeServices();
  for (uint32_t i = 0; i < node_.executor_count(); ++i) {
    executors_.push_back(
        std::make_unique<PerExecutor>(node_, node_.state(i), tls_, of_slots, connection_sets_));
    connection_sets_.push_back(&executors_.back()->connections);
  }
  for (const auto& executor : executors_) node_.parts().migration.push_back(&executor->migrator);
  if (cluster_ != nullptr) MakeEndpoint();
}

NodeHost::~NodeHost() = default;

ClusterView* NodeHost::cluster() { return cluster_.get(); }

void NodeHost::MakeServices() {
  const ServiceContext context{.node = node_,
                               .replication = *replication_,
                               .tls = tls_,
                               .cluster = cluster_.get(),
                               .peers = peer_pool_.get(),
                               .links = routed_links_.get(),
                               .entrance = MakeEntrance(),
                               .more_figures = process_.more_figures,
                               .services = services_};
  for (const ServiceKind& kind : ServiceKinds()) {
    std::unique_ptr<Service> made = kind.make(context);
    if (made == nullptr) continue;
    if (cluster_ != nullptr) cluster_->AddExtension(*made);
    services_.push_back(std::move(made));
  }
}

void NodeHost::MakeEndpoint() {
  const endpoint::Surroundings around{node_, *replication_, tls_, cluster_->peers(),
                                      [this](Session& session) { return DecideLogin(session); }};
  endpoint_ = std::make_unique<endpoint::Endpoint>(around, cluster_->member());
  feed_hub_ = std::make_unique<endpoint::FeedHub>(endpoint_->hub(0));
  drain_ = std::make_unique<EndpointDrain>(
      node_, *endpoint_,
      EndpointDrain::Ports{.close = [this](bool only_endpoint) { ports_.Close(only_endpoint); },
                           .reopen = [this] { ports_.Reopen(); }});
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

void NodeHost::AwaitEndpoint() {
  endpoint_->AwaitHub();
  if (process_.await_endpoint) process_.await_endpoint();
}

absl::Status NodeHost::RunServices(absl::Status (Service::*step)()) {
  for (const auto& one : services_) {
    if (absl::Status status = (*one.*step)(); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status NodeHost::Start() {
  if (absl::Status s = CheckDistinctPorts(node_.config().options); !s.ok()) return s;
  if (absl::Status sync = CheckSyncOptions(node_.config().options); !sync.ok()) return sync;
  if (absl::Status s = CheckServiceOptions(node_.config().options); !s.ok()) return s;
  if (const auto series = timeseries::ReadSeriesDefaults(node_.config()); !series.ok()) {
    return series.status();
  }
  for (uint32_t i = 0; i < node_.executor_count(); ++i) {
    OnExecutor(env_.executor(), i, [this, i] {
      SpawnFiber(env_.executor(), [this, i] { executors_[i]->connections.KeepUntilTheEnd(); });
    });
  }
  if (absl::Status users = node_.LoadUsers(); !users.ok()) return users;
  if (absl::Status users = RunServices(&Service::LoadUsers); !users.ok()) return users;
  WarnIfOpenToAll(node_.state(0));
  if (absl::Status tls = tls_.Apply(node_.config().options); !tls.ok()) return tls;
  if (absl::Status listening = ports_.Listen(node_.config().options); !listening.ok())
    return listening;
  node_.SetHooks(NodeHooks{
      .apply_effect = [this](config::Effect effect,
                             const config::Config& after) { return ApplyEffect(effect, after); },
      .stop_listening = [this] { StopListening(); },
      .on_long_load = [this] { ports_.StartAccepting(); },
      .on_role = process_.on_role,
  });
  // A client that connects as soon as it can is served, not told that the server loads: there may be nothing to load.
  SpawnFiber(env_.executor(), [this] {
    env_.executor().Park(env_.clock().Now() + kAcceptDelayMax);
    ports_.StartAccepting();
  });
  if (cluster_ != nullptr) {
    if (absl::Status loaded = cluster_->LoadFiles(); !loaded.ok()) return loaded;
  }
  if (absl::Status prepared = RunServices(&Service::Prepare); !prepared.ok()) return prepared;
  if (absl::Status started = node_.Start(); !started.ok()) return started;
  if (cluster_ != nullptr) {
    if (absl::Status sync = cluster_->PrepareSync(); !sync.ok()) return sync;
  }
  budget_ = std::make_unique<BudgetEnforcer>(node_, replication_->stream());
  budget_->Start();
  replication_->Start();
  if (cluster_ != nullptr) {
    if (absl::Status started = cluster_->Start(); !started.ok()) return started;
  }
  if (absl::Status started = RunServices(&Service::Start); !started.ok()) return started;
  ports_.StartAccepting();
  return absl::OkStatus();
}

bool NodeHost::Stop(StopSignal signal, bool again) {
  const config::Options& options = node_.config().options;
  const uint32_t how =
      signal == StopSignal::kInterrupt ? options.shutdown_on_sigint : options.shutdown_on_sigterm;
  const ShutdownRequest request{.save = (how & config::kShutdownSave) != 0,
                                .nosave = (how & config::kShutdownNoSave) != 0,
                                .now = (how & config::kShutdownNow) != 0,
                                .force = again || (how & config::kShutdownForce) != 0,
                                .safe = (how & config::kShutdownSafe) != 0,
                                .failover = (how & config::kShutdownFailover) != 0};
  return node_.Shutdown(request).ok();
}

void NodeHost::StopListening() {
  if (process_.on_end) process_.on_end();
  PostCall(env_.executor(), 0, [this] {
    for (const auto& one : services_) one->Stop();
  });
  replication_->FinishLog();
  if (cluster_ != nullptr) {
    replication_->sync().Seal();
    cluster_->SettleFile();
  }
  for (const auto& one : services_) one->Flush();
  if (cluster_ != nullptr) PostCall(env_.executor(), 0, [this] { cluster_->Stop(); });
  ports_.Stop();
}

absl::Status NodeHost::ApplyEffect(config::Effect effect, const config::Config& after) {
  if (absl::Status s = CheckServiceOptions(after.options, effect); !s.ok()) return s;
  if (process_.apply_effect) {
    if (absl::Status s = process_.apply_effect(effect, after.options); !s.ok()) return s;
  }
  if (effect == config::Effect::kTls || effect == config::Effect::kListeners) {
    if (absl::Status s = CheckDistinctPorts(after.options); !s.ok()) return s;
    if (absl::Status s = ApplyTls(after.options); !s.ok()) return s;
  }
  if (effect == config::Effect::kListeners) {
    if (absl::Status s = ports_.Listen(after.options); !s.ok()) {
      node_.state(0).log.Warning("{}", MessageOf(s));
      return absl::UnavailableError(node_.state(0).options().bind == after.options.bind
                                        ? "Unable to listen on this port. Check server logs."
                                        : "Failed to bind to specified addresses.");
    }
  }
  if (effect == config::Effect::kClusterSecret && cluster_ != nullptr) {
    if (absl::Status s = cluster_->ApplySecrets(after.options); !s.ok()) return s;
  }
  if (effect == config::Effect::kReplBacklog) {
    replication_->OnBacklogSize(static_cast<size_t>(after.options.repl_backlog_size));
  }
  if (effect == config::Effect::kReplicas) {
    replication_->OnMaxLag(after.options.min_replicas_max_lag);
  }
  if (effect == config::Effect::kCluster) {
    if (absl::Status s = CheckSyncOptions(after.options); !s.ok()) return s;
    if (cluster_ != nullptr) {
      if (absl::Status s = cluster_->SwitchSync(after.options); !s.ok()) return s;
    }
  }
  const bool announced = effect == config::Effect::kCluster || effect == config::Effect::kTls ||
                         effect == config::Effect::kListeners;
  if (announced && cluster_ != nullptr) cluster_->OnOptions(after.options);
  for (const auto& one : services_) {
    if (absl::Status s = one->OnOptions(effect, after.options); !s.ok()) return s;
  }
  return absl::OkStatus();
}

// What was agreed in clear text must not go on where it is to be secret from now on: those links are made again.
absl::Status NodeHost::ApplyTls(const config::Options& after) {
  using Purpose = TlsEndpoint::Purpose;
  const bool replicated = tls_.Secures(Purpose::kReplication);
  const bool clustered = tls_.Secures(Purpose::kCluster);
  if (absl::Status applied = tls_.Apply(after); !applied.ok()) return applied;
  if (replicated != tls_.Secures(Purpose::kReplication)) replication_->DropPrimaryLink();
  if (clustered != tls_.Secures(Purpose::kCluster) && cluster_ != nullptr) cluster_->DropLinks();
  const bool changed = replicated != tls_.Secures(Purpose::kReplication) ||
                       clustered != tls_.Secures(Purpose::kCluster);
  if (changed && endpoint_ != nullptr) endpoint_->DropLinks();
  return absl::OkStatus();
}

void NodeHost::Admit(std::unique_ptr<env::Stream> stream, PortKind port) {
  Balancer::Placement placement = node_.balancer().Place(node_.state(0), port.tls);
  env::QuietStream* const quiet = placement.executor == 0 ? nullptr : env::QuietStream::Of(*stream);
  // A stream without Detach follows its first reader (engine/env/abi/world_calls.cc).
  if (quiet != nullptr && !quiet->Detach()) placement.executor = 0;
  if (placement.executor == 0) return StartClient(placement, std::move(stream), port);
  PostCall(env_.executor(), placement.executor,
           [this, placement, quiet, stream = std::move(stream), port]() mutable {
             if (quiet != nullptr) quiet->Attach();
             StartClient(placement, std::move(stream), port);
           });
}

void NodeHost::StartClient(Balancer::Placement placement, std::unique_ptr<env::Stream> stream,
                           PortKind port) {
  // Shared, so that the client can be told when there is no memory for its fiber.
  const auto held = std::make_shared<std::unique_ptr<env::Stream>>(std::move(stream));
  const auto note_refusal = [this, placement] {
    node_.balancer().NoteClosed(placement.executor, placement.home, env_.clock().Now());
  };
  ExecutorState& state = node_.state(placement.executor);
  try {
    // A fiber, because asking executor 0 parks and the next connection must not wait for it.
    SpawnFiber(env_.executor(), [this, placement, held, port, note_refusal] {
      if (!Welcome(placement, std::move(*held), port)) note_refusal();
    });
  } catch (const std::bad_alloc&) {
    note_refusal();
    ++state.stats.connections_rejected;
    if (!port.tls) SendLastWords(**held, kTooManyClients);
    state.log.Warning("Client refused: no memory for its stack (fiber-stack-size)");
  }
}

bool NodeHost::Welcome(Balancer::Placement placement, std::unique_ptr<env::Stream> stream,
                       PortKind port) {
  const bool tls = port.tls;
  ExecutorState& state = node_.state(placement.executor);
  if (port.kind != PortKind::Kind::kNode) endpoint_->AwaitHub();
  if (!tls && !DefersLogin(port) && RefusedByProtectedMode(state, *stream)) return false;
  const std::optional<ClientId> id = TakeClientId(state, *stream, tls);
  if (!id) return false;
  std::vector<std::string> names;
  if (tls) stream = Secure(placement.executor, std::move(stream), port, &names);
  if (stream != nullptr) return Attend(placement, std::move(stream), *id, port, names);
  node_.clients().Release();
  return false;
}

std::optional<ClientId> NodeHost::TakeClientId(ExecutorState& state, env::Stream& stream,
                                               bool tls) {
  // Operators and probes still get in, until the kernel is about to kill the process.
  const bool lacks_memory =
      state.budget.exhausted &&
      MeasureProcess(state) > config::ThresholdsOf(state.options()).load_bytes &&
      node_.clients().registry(state.index).size() >= kClientsAlwaysAdmitted;
  const std::optional<ClientId> id = lacks_memory ? std::nullopt : node_.clients().Admit(stream);
  if (id) return id;
  ++state.stats.connections_rejected;
  if (!tls) SendLastWords(stream, lacks_memory ? kNoMemoryForClient : kTooManyClients);
  return std::nullopt;
}

ClientEntrance NodeHost::MakeEntrance() {
  const auto secure = [this](std::unique_ptr<env::Stream> stream, ClientEntrance::Names* names) {
    return Secure(0, std::move(stream), {.tls = true}, names);
  };
  const auto admit = [this](std::unique_ptr<env::Stream> stream, const ClientEntrance::Names& names,
                            bool tls_ports) {
    const auto held = std::make_shared<std::unique_ptr<env::Stream>>(std::move(stream));
    SpawnFiber(env_.executor(), [this, held, names, tls_ports] {
      ExecutorState& state = node_.state(0);
      if (!ports_.accepting() || RefusedByProtectedMode(state, **held)) return held->reset();
      const std::optional<ClientId> id = TakeClientId(state, **held, /*tls=*/false);
      if (!id) return;
      const uint32_t home = node_.balancer().Place(state, /*tls=*/false).home;
      if (!Attend({.home = home}, std::move(*held), *id, {.tls = tls_ports}, names))
        node_.balancer().NoteClosed(0, home, env_.clock().Now());
    });
  };
  return {secure, admit};
}

bool NodeHost::Attend(Balancer::Placement placement, std::unique_ptr<env::Stream> stream,
                      ClientId id, PortKind port, const std::vector<std::string>& names) {
  const uint32_t executor = placement.executor;
  ExecutorState& state = node_.state(executor);
  std::unique_ptr<Connection> connection = Connect(executor, std::move(stream), id, port);
  connection->set_home(placement.home);
  connection->login().certificate_names = names;
  if (Session& session = connection->session(); DefersLogin(port)) {
    connection->login().kind = ClientLogin::Kind::kPending;
    // Until it is decided, the login only sets the limits of the client's input.
    if (IsProtected(state) && !session.is_local()) session.LogOut(session.user);
  } else if (const std::string_view refusal = DecideLogin(session); !refusal.empty()) {
    connection->Refuse(refusal);
    connection.reset();
    node_.clients().Release();
    return false;
  }
  state.log.Verbose("Accepted {}", connection->session().peer_address);
  executors_[executor]->connections.Serve(std::move(connection));
  return true;
}

std::unique_ptr<env::Stream> NodeHost::Secure(uint32_t executor,
                                              std::unique_ptr<env::Stream> stream, PortKind port,
                                              std::vector<std::string>* names) {
  ExecutorState& state = node_.state(executor);
  std::unique_ptr<tls::Stream> secured =
      tls_.Accept(std::move(stream), TlsEndpoint::CheckOfClients(state.options()));
  if (secured == nullptr) return nullptr;
  if (!DefersLogin(port) && RefusedByProtectedMode(state, *secured)) return nullptr;
  *names = secured->PeerNames(state.options().tls_auth_clients_user);
  return secured;
}

std::unique_ptr<Connection> NodeHost::Connect(uint32_t executor,
                                              std::unique_ptr<env::Stream> stream, ClientId id,
                                              PortKind port) {
  ExecutorState& state = node_.state(executor);
  ++state.stats.connections_received;
  if (port.kind != PortKind::Kind::kNode)
    return ConnectToEndpoint(executor, std::move(stream), id, port);
  auto connection = std::make_unique<Connection>(node_, *replication_, state,
                                                 executors_[executor]->pool, std::move(stream), id);
  connection->session().tls = port.tls;
  return connection;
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

bool NodeHost::DefersLogin(PortKind port) {
  return port.kind != PortKind::Kind::kNode && !node_.shared_config()->IsCurrent();
}

// A name that no user has leaves the client what it is without one; that of a user who is off must not, as the default user may do
// more.
std::string_view NodeHost::DecideLogin(Session& session) {
  ExecutorState& state = node_.state(session.executor);
  ClientLogin& login = *ClientLogin::Of(session);
  login.kind = ClientLogin::Kind::kConnect;
  if (IsProtected(state) && !session.is_local()) {
    ++state.stats.connections_rejected;
    return kProtectedMode;
  }
  const acl::UserRef user = UserOfCertificate(login.certificate_names, *state.users);
  if (user != nullptr && (user->on() || NORN_PLANTED("tls-off-user"))) {
    session.LogIn(user);
    return {};
  }
  BeginAsDefault(session, *state.users);
  if (!login.certificate_names.empty()) ++state.stats.tls_certificates_denied;
  if (user == nullptr) return {};
  state.log.Warning("Client {} refused: its certificate is that of the user '{}', who is off",
                    session.peer_address, user->name());
  return kWrongPassword;
}

bool NodeHost::RefusedByProtectedMode(ExecutorState& state, env::Stream& stream) {
  if (!IsProtected(state) || IsLoopback(stream.PeerAddress())) return false;
  ++state.stats.connections_rejected;
  SendLastWords(stream, kProtectedMode);
  return true;
}

}  // namespace norn::net
