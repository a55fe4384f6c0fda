#include "net/node_host.h"

#include <fmt/format.h>

#include <algorithm>
#include <new>

#include "engine/acl/users.h"
#include "engine/base/line_pace.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/shared_config_control.h"
#include "engine/config/budget_plan.h"
#include "engine/families/connection/authentication.h"
#include "engine/families/timeseries/series_defaults.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/shard/budget/admission.h"
#include "engine/shard/budget/memory_budget.h"
#include "net/client/budget_enforcer.h"
#include "net/client/connection.h"
#include "net/cluster/cluster.h"
#include "net/cluster/routed_links.h"
#include "net/cluster/stop_carrier.h"
#include "net/endpoint/endpoint.h"
#include "net/endpoint/endpoint_drain.h"
#include "net/endpoint/push/feed_hub.h"
#include "net/peer/peer_pool.h"
#include "net/service_list.h"
#include "net/wire/accept_loop.h"
#include "net/wire/address_text.h"

namespace norn::net {
namespace {

const std::vector<std::string>& EndpointBind(const config::Options& options) {
  return options.endpoint_bind.empty() ? options.bind : options.endpoint_bind;
}

constexpr std::string_view kNoMemoryForClient =
    "OOM the process is too close to its memory limit for another client";
constexpr size_t kClientsAlwaysAdmitted = 16;  // of one executor
constexpr std::string_view kTooManyClients = "ERR max number of clients reached";
// How long the first clients wait for a start that takes its time, before they are told that it does.
constexpr Duration kAcceptDelayMax = Duration::Seconds(2);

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

std::string_view PortOf(std::string_view address) { return address.substr(address.rfind(':') + 1); }

std::vector<std::string> Without(std::vector<std::string> all,
                                 const std::vector<std::string>& others) {
  std::erase_if(
      all, [&](const std::string& one) { return std::ranges::find(others, one) != others.end(); });
  return all;
}

// An address that this node listens on begins with what it speaks, since the same port may have spoken something else before.
constexpr std::string_view kTlsPrefix = "tls:";
constexpr std::string_view kEndpointPrefix = "endpoint:";
constexpr std::string_view kReadsPrefix = "reads:";

std::string_view WithoutPrefixes(std::string_view address) {
  for (const std::string_view prefix : {kTlsPrefix, kEndpointPrefix, kReadsPrefix}) {
    if (address.starts_with(prefix)) address.remove_prefix(prefix.size());
  }
  return address;
}

std::string CannotListen(std::string_view address) {
  return fmt::format("Failed listening on port {} ({}), aborting.", PortOf(address),
                     address.starts_with(kTlsPrefix) ? "tls" : "tcp");
}

std::vector<BindAddress> PlacesOf(const config::Options& options) {
  std::vector<BindAddress> places;
  const auto add = [&](int64_t port, bool tls, std::string_view prefix) {
    for (const std::string& word : prefix.empty() ? options.bind : EndpointBind(options)) {
      if (port == 0) return;
      BindAddress place = ParseBind(word, port);
      place.address = fmt::format("{}{}{}", tls ? kTlsPrefix : "", prefix, place.address);
      places.push_back(std::move(place));
    }
  };
  add(options.port, /*tls=*/false, "");
  add(options.tls_port, /*tls=*/true, "");
  add(options.endpoint_port, options.endpoint_tls, kEndpointPrefix);
  add(options.endpoint_read_port, options.endpoint_tls, kReadsPrefix);
  if (!options.unixsocket.empty()) places.push_back({"unix:" + options.unixsocket, false});
  return places;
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
    "NOTE: "
    "You only need to do one of the above things in order for the server to start accepting "
    "connections from the outside.";

}  // namespace

NodeHost::NodeHost(env::Env& env, config::Config config, HostFacts host,
                   ReplicationHost* replication_host)
    : env_(env), node_(env, std::move(config), std::move(host)), tls_(node_) {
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

absl::Status NodeHost::RunServices(absl::Status (Service::*step)()) {
  for (const auto& one : services_) {
    if (absl::Status status = (*one.*step)(); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status NodeHost::Start() {
  if (absl::Status s = CheckEndpointPorts(node_.config().options); !s.ok()) return s;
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
  WarnIfOpenToAll();
  if (absl::Status tls = tls_.Apply(node_.config().options); !tls.ok()) return tls;
  if (absl::Status listening = Listen(node_.config().options); !listening.ok()) return listening;
  node_.SetHooks(NodeHooks{
      .apply_effect = [this](config::Effect effect,
                             const config::Config& after) { return ApplyEffect(effect, after); },
      .stop_listening = [this] { StopListening(); },
      .on_long_load = [this] { StartAccepting(); },
      .on_role = process_.on_role,
  });
  // A client that connects as soon as it can is served, not told that the server loads: there may be nothing to load.
  SpawnFiber(env_.executor(), [this] {
    env_.executor().Park(env_.clock().Now() + kAcceptDelayMax);
    StartAccepting();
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
  StartAccepting();
  return absl::OkStatus();
}

// As in most containers, where nothing but the network's own rules keeps anybody out.
void NodeHost::WarnIfOpenToAll() {
  const ExecutorState& state = node_.state(0);
  const config::Options& options = state.options();
  const auto reaches_others = [](std::string_view word) {
    if (word.starts_with('-')) word.remove_prefix(1);
    return !word.starts_with("127.") && word != "::1" && word != "localhost";
  };
  const bool by_tls =
      options.tls_port != 0 && options.tls_auth_clients != config::TlsAuthClients::kYes;
  const bool by_endpoint =
      (options.endpoint_port != 0 || options.endpoint_read_port != 0) &&
      (!options.endpoint_tls || options.tls_auth_clients != config::TlsAuthClients::kYes);
  const bool is_open =
      ((options.port != 0 || by_tls) && std::ranges::any_of(options.bind, reaches_others)) ||
      (by_endpoint && std::ranges::any_of(EndpointBind(options), reaches_others));
  if (options.protected_mode || !is_open) return;
  if (!acl::Find(*state.users, acl::kDefaultUser)->needs_no_password()) return;
  node_.state(0).log.Warning(
      "WARNING: protected-mode is off and the default user has no password: every machine that "
      "reaches this server can read and change all data. Set requirepass, or bind it to addresses "
      "that only trusted machines reach.");
}

void NodeHost::StartAccepting() {
  if (executors_[0]->open) return;
  for (uint32_t i = 0; i < node_.executor_count(); ++i) {
    PostCall(env_.executor(), i, [this, i] {
      executors_[i]->open = true;
      executors_[i]->opening.WakeAll();
    });
  }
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

absl::Status NodeHost::Listen(const config::Options& options) {
  const env::ListenOptions listen{.backlog = static_cast<int>(options.tcp_backlog),
                                  .unix_mode = static_cast<int>(options.unixsocketperm),
                                  .unix_group = options.unixsocketgroup,
                                  .packet_mark = static_cast<uint32_t>(options.socket_mark_id)};
  const std::vector<BindAddress> places = PlacesOf(options);
  if (places.empty()) {
    return absl::InvalidArgumentError("Configured to not listen anywhere, exiting.");
  }
  if (absl::Status listening = ListenAnew(places, listen); !listening.ok()) return listening;
  node_.SetListeningPort(std::to_string(options.port != 0 ? options.port : options.tls_port));
  return absl::OkStatus();
}

absl::Status NodeHost::ListenAnew(const std::vector<BindAddress>& places,
                                  const env::ListenOptions& listen) {
  const std::vector<std::string> before = addresses_;
  // A port that changes its language is closed first: one address has one kind of clients.
  std::vector<std::string> turned;
  for (const std::string& address : before) {
    const bool turns = std::ranges::any_of(places, [&](const BindAddress& place) {
      return place.address != address && WithoutPrefixes(place.address) == WithoutPrefixes(address);
    });
    if (turns) turned.push_back(address);
  }
  CloseAddresses(turned);
  absl::Status listening = ListenOnAll(places, listen);
  const auto shares_port = [&](const std::string& address) {
    return std::ranges::any_of(
        places, [&](const BindAddress& p) { return PortOf(p.address) == PortOf(address); });
  };
  if (!listening.ok() && std::ranges::any_of(before, shares_port)) {
    // An address of this node itself may be in the way: 127.0.0.1 and * overlap.
    CloseAddresses(before);
    listening = ListenOnAll(places, listen);
  }
  if (!listening.ok()) {
    CloseAddresses(Without(addresses_, before));
    for (const std::string& address : Without(before, addresses_)) {
      const absl::Status again = ListenOnEvery(address, listen);
      if (again.ok()) continue;
      node_.state(0).log.Warning("Lost the listening socket {}: {}", address, MessageOf(again));
    }
    return listening;
  }
  std::vector<std::string> wanted;
  for (const BindAddress& place : places) wanted.push_back(place.address);
  CloseAddresses(Without(before, wanted));
  return absl::OkStatus();
}

absl::Status NodeHost::ListenOnAll(std::vector<BindAddress> places,
                                   const env::ListenOptions& options) {
  const auto listens = [this](const BindAddress& place) {
    return std::ranges::find(addresses_, place.address) != addresses_.end();
  };
  for (const BindAddress& place : places) {
    if (listens(place)) continue;
    const absl::Status status = ListenOnEvery(place.address, options);
    if (status.ok() || place.optional) continue;
    if (place.address.starts_with("unix:")) {
      return absl::UnavailableError(
          fmt::format("Failed opening Unix socket: bind: {}", MessageOf(status)));
    }
    node_.state(0).log.Warning("Warning: Could not create server TCP listening socket {}: {}",
                               place.address, MessageOf(status));
    return absl::UnavailableError(CannotListen(place.address));
  }
  // All words of `bind` may be optional, but not all in vain.
  for (const BindAddress& place : places) {
    const auto serves_port = [&](const BindAddress& other) {
      return PortOf(other.address) == PortOf(place.address) && listens(other);
    };
    if (std::ranges::none_of(places, serves_port)) {
      return absl::UnavailableError(CannotListen(place.address));
    }
  }
  return absl::OkStatus();
}

void NodeHost::CloseAddresses(const std::vector<std::string>& addresses) {
  if (addresses.empty()) return;
  const auto named = [&](const std::string& address) {
    return std::ranges::find(addresses, address) != addresses.end();
  };
  OnEveryExecutor(env_.executor(), node_.executor_count(), [&](uint32_t i) {
    for (const OpenAddress& open : executors_[i]->listeners) {
      if (named(open.address)) open.listener->Close();
    }
  });
  std::erase_if(addresses_, named);
}

absl::Status NodeHost::ListenOnEvery(const std::string& address,
                                     const env::ListenOptions& options) {
  std::vector<absl::Status> results(node_.executor_count());
  PortKind port{.tls = address.starts_with(kTlsPrefix)};
  const std::string_view kind = std::string_view(address).substr(port.tls ? kTlsPrefix.size() : 0);
  if (kind.starts_with(kEndpointPrefix)) port.kind = PortKind::Kind::kEndpoint;
  if (kind.starts_with(kReadsPrefix)) port.kind = PortKind::Kind::kEndpointReads;
  const std::string_view place = WithoutPrefixes(address);
  const auto listen = [&](uint32_t i) {
    auto listener = env_.network().Listen(place, options);
    results[i] = listener.status();
    if (!listener.ok()) return;
    env::Listener* raw = listener->get();
    executors_[i]->listeners.push_back({address, *std::move(listener)});
    SpawnFiber(env_.executor(), [this, i, raw, port] { AcceptLoop(i, raw, port); });
  };
  // The first one finds out whether the address can be had at all.
  listen(0);
  if (!results[0].ok()) return results[0];
  for (uint32_t i = 1; i < node_.executor_count(); ++i) {
    OnExecutor(env_.executor(), i, [&] { listen(i); });
  }
  addresses_.push_back(address);
  for (const absl::Status& result : results) {
    if (!result.ok()) return result;
  }
  return absl::OkStatus();
}

void NodeHost::CloseClientPorts(bool only_endpoint) {
  std::vector<std::string> closed = addresses_;
  std::erase_if(closed, [only_endpoint](std::string_view address) {
    if (address.starts_with(kTlsPrefix)) address.remove_prefix(kTlsPrefix.size());
    return only_endpoint && !address.starts_with(kEndpointPrefix) &&
           !address.starts_with(kReadsPrefix);
  });
  CloseAddresses(closed);
}

void NodeHost::ReopenClientPorts() {
  const config::Options options = node_.config().options;  // CONFIG SET may run while this parks
  if (options.endpoint_port == 0 && options.endpoint_read_port == 0) return;
  if (const absl::Status status = Listen(options); !status.ok()) {
    node_.state(0).log.Warning("The endpoint stays closed after the shutdown was called off: {}",
                               MessageOf(status));
  }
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
  for (uint32_t i = 0; i < node_.executor_count(); ++i) {
    PostCall(env_.executor(), i, [this, i] {
      for (const OpenAddress& open : executors_[i]->listeners) open.listener->Close();
    });
  }
}

absl::Status NodeHost::ApplyEffect(config::Effect effect, const config::Config& after) {
  if (absl::Status s = CheckServiceOptions(after.options, effect); !s.ok()) return s;
  if (process_.apply_effect) {
    if (absl::Status s = process_.apply_effect(effect, after.options); !s.ok()) return s;
  }
  if (effect == config::Effect::kTls || effect == config::Effect::kListeners) {
    if (absl::Status s = CheckEndpointPorts(after.options); !s.ok()) return s;
    if (absl::Status s = ApplyTls(after.options); !s.ok()) return s;
  }
  if (effect == config::Effect::kListeners) {
    if (absl::Status s = Listen(after.options); !s.ok()) {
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

void NodeHost::AcceptLoop(uint32_t executor, env::Listener* listener, PortKind port) {
  PerExecutor& here = *executors_[executor];
  while (!here.open) here.opening.Wait(Instant::Never());
  if (port.kind != PortKind::Kind::kNode) endpoint_->AwaitHub();
  if (port.kind != PortKind::Kind::kNode && process_.await_endpoint) process_.await_endpoint();
  const config::Options& options = node_.state(executor).options();
  LinePace pace;
  int64_t accepted = 0;
  const auto admit = [&](std::unique_ptr<env::Stream> stream) {
    Admit(executor, std::move(stream), port);
    const int64_t at_once = port.tls ? options.max_new_tls_connections_per_cycle
                                     : options.max_new_connections_per_cycle;
    if (++accepted % at_once == 0) env_.executor().Yield();
    PaceAccepts(node_.state(executor));
  };
  RunAcceptLoop(env_, *listener, admit, [&](const absl::Status& why) {
    if (!pace.Due(MessageOf(why), env_.clock().Now())) return;
    node_.state(executor).log.Warning("Error accepting a client connection: {}", MessageOf(why));
  });
  std::erase_if(here.listeners,
                [listener](const auto& own) { return own.listener.get() == listener; });
}

void NodeHost::Admit(uint32_t executor, std::unique_ptr<env::Stream> stream, PortKind port) {
  // Shared, so that the client can be told when there is no memory for its fiber.
  const auto held = std::make_shared<std::unique_ptr<env::Stream>>(std::move(stream));
  ExecutorState& state = node_.state(executor);
  try {
    // A fiber, because asking executor 0 parks and the next connection must not wait for it.
    SpawnFiber(env_.executor(),
               [this, executor, held, port] { Welcome(executor, std::move(*held), port); });
  } catch (const std::bad_alloc&) {
    ++state.stats.connections_rejected;
    if (!port.tls) SendLastWords(**held, kTooManyClients);
    state.log.Warning("Client refused: no memory for its stack (fiber-stack-size)");
  }
}

void NodeHost::Welcome(uint32_t executor, std::unique_ptr<env::Stream> stream, PortKind port) {
  const bool tls = port.tls;
  ExecutorState& state = node_.state(executor);
  if (!tls && !DefersLogin(port) && RefusedByProtectedMode(state, *stream)) return;
  const std::optional<ClientId> id = TakeClientId(state, *stream, tls);
  if (!id) return;
  std::vector<std::string> names;
  if (tls) stream = Secure(executor, std::move(stream), port, &names);
  if (stream == nullptr) return node_.clients().Release();
  Attend(executor, std::move(stream), *id, port, names);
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
      if (!executors_[0]->open || RefusedByProtectedMode(state, **held)) return held->reset();
      const std::optional<ClientId> id = TakeClientId(state, **held, /*tls=*/false);
      if (id) Attend(0, std::move(*held), *id, {.tls = tls_ports}, names);
    });
  };
  return {secure, admit};
}

void NodeHost::Attend(uint32_t executor, std::unique_ptr<env::Stream> stream, ClientId id,
                      PortKind port, const std::vector<std::string>& names) {
  ExecutorState& state = node_.state(executor);
  std::unique_ptr<Connection> connection = Connect(executor, std::move(stream), id, port);
  connection->login().certificate_names = names;
  if (Session& session = connection->session(); DefersLogin(port)) {
    connection->login().kind = ClientLogin::Kind::kPending;
    // Until it is decided, the login only sets the limits of the client's input.
    if (IsProtected(state) && !session.is_local()) session.LogOut(session.user);
  } else if (const std::string_view refusal = DecideLogin(session); !refusal.empty()) {
    connection->Refuse(refusal);
    connection.reset();
    return node_.clients().Release();
  }
  state.log.Verbose("Accepted {}", connection->session().peer_address);
  executors_[executor]->connections.Serve(std::move(connection));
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
