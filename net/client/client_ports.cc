#include "net/client/client_ports.h"

#include <fmt/format.h>
#include <algorithm>
#include <string_view>
#include <utility>

#include "engine/acl/users.h"
#include "engine/base/line_pace.h"
#include "engine/base/status.h"
#include "engine/exec/memory/admission.h"
#include "engine/fiber/spawn.h"
#include "net/wire/accept_loop.h"

namespace norn::net {
namespace {

const std::vector<std::string>& EndpointBind(const config::Options& options) {
  return options.endpoint_bind.empty() ? options.bind : options.endpoint_bind;
}

std::string_view PortOf(std::string_view address) { return address.substr(address.rfind(':') + 1); }

std::vector<std::string> Without(std::vector<std::string> all,
                                 const std::vector<std::string>& others) {
  std::erase_if(
      all, [&](const std::string& one) { return std::ranges::find(others, one) != others.end(); });
  return all;
}

// A listening address begins with prefixes that name its protocol and its kind of clients, because
// a port can keep its number while these change.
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

}  // namespace

ClientPorts::ClientPorts(Node& node, Hooks hooks)
    : env_(node.env()), node_(node), hooks_(std::move(hooks)), awaiting_start_(env_.executor()) {}

absl::Status ClientPorts::Listen(const config::Options& options) {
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

absl::Status ClientPorts::ListenAnew(const std::vector<BindAddress>& places,
                                     const env::ListenOptions& listen) {
  const std::vector<std::string> before = addresses_;
  // A port that changes its protocol is closed first, because one address serves one kind of
  // clients.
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
    // One of this node's previous addresses may be in the way: 127.0.0.1 and * overlap.
    CloseAddresses(before);
    listening = ListenOnAll(places, listen);
  }
  if (!listening.ok()) {
    CloseAddresses(Without(addresses_, before));
    for (const std::string& address : Without(before, addresses_)) {
      const absl::Status again = ListenAt(address, listen);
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

absl::Status ClientPorts::ListenOnAll(std::vector<BindAddress> places,
                                      const env::ListenOptions& options) {
  const auto listens = [this](const BindAddress& place) {
    return std::ranges::find(addresses_, place.address) != addresses_.end();
  };
  for (const BindAddress& place : places) {
    if (listens(place)) continue;
    const absl::Status status = ListenAt(place.address, options);
    if (status.ok() || place.optional) continue;
    if (place.address.starts_with("unix:")) {
      return absl::UnavailableError(
          fmt::format("Failed opening Unix socket: bind: {}", MessageOf(status)));
    }
    node_.state(0).log.Warning("Warning: Could not create server TCP listening socket {}: {}",
                               place.address, MessageOf(status));
    return absl::UnavailableError(CannotListen(place.address));
  }
  // Every address in `bind` may be optional, but each port needs at least one address that works.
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

absl::Status ClientPorts::ListenAt(const std::string& address, const env::ListenOptions& options) {
  PortKind port{.tls = address.starts_with(kTlsPrefix)};
  const std::string_view kind = std::string_view(address).substr(port.tls ? kTlsPrefix.size() : 0);
  if (kind.starts_with(kEndpointPrefix)) port.kind = PortKind::Kind::kEndpoint;
  if (kind.starts_with(kReadsPrefix)) port.kind = PortKind::Kind::kEndpointReads;
  auto listener = env_.network().Listen(WithoutPrefixes(address), options);
  if (!listener.ok()) return listener.status();
  env::Listener* const raw = listener->get();
  listeners_.push_back({address, *std::move(listener)});
  addresses_.push_back(address);
  SpawnFiber(env_.executor(), [this, raw, port] { AcceptLoop(raw, port); });
  return absl::OkStatus();
}

void ClientPorts::StartAccepting() {
  accepting_ = true;
  awaiting_start_.WakeAll();
}

void ClientPorts::AcceptLoop(env::Listener* listener, PortKind port) {
  while (!accepting_) awaiting_start_.Wait(Instant::Never());
  if (port.kind != PortKind::Kind::kNode) hooks_.await_endpoint();
  ExecutorState& state = node_.state(0);
  const config::Options& options = state.options();
  LinePace pace;
  int64_t accepted = 0;
  const auto admit = [&](std::unique_ptr<env::Stream> stream) {
    hooks_.admit(std::move(stream), port);
    const int64_t at_once = port.tls ? options.max_new_tls_connections_per_cycle
                                     : options.max_new_connections_per_cycle;
    if (++accepted % at_once == 0) env_.executor().Yield();
    PaceAccepts(state);
  };
  RunAcceptLoop(env_, *listener, admit, [&](const absl::Status& why) {
    if (!pace.Due(MessageOf(why), env_.clock().Now())) return;
    state.log.Warning("Error accepting a client connection: {}", MessageOf(why));
  });
  std::erase_if(listeners_, [listener](const auto& own) { return own.listener.get() == listener; });
}

void ClientPorts::CloseAddresses(const std::vector<std::string>& addresses) {
  if (addresses.empty()) return;
  const auto named = [&](const std::string& address) {
    return std::ranges::find(addresses, address) != addresses.end();
  };
  for (const OpenAddress& open : listeners_) {
    if (named(open.address)) open.listener->Close();
  }
  std::erase_if(addresses_, named);
}

void ClientPorts::Close(bool only_endpoint) {
  std::vector<std::string> closed = addresses_;
  std::erase_if(closed, [only_endpoint](std::string_view address) {
    if (address.starts_with(kTlsPrefix)) address.remove_prefix(kTlsPrefix.size());
    return only_endpoint && !address.starts_with(kEndpointPrefix) &&
           !address.starts_with(kReadsPrefix);
  });
  CloseAddresses(closed);
}

void ClientPorts::Reopen() {
  const config::Options& options = node_.config().options;
  if (options.endpoint_port == 0 && options.endpoint_read_port == 0) return;
  if (const absl::Status status = Listen(options); !status.ok()) {
    node_.state(0).log.Warning("The endpoint stays closed after the shutdown was called off: {}",
                               MessageOf(status));
  }
}

void ClientPorts::Stop() {
  PostCall(env_.executor(), 0, [this] {
    for (const OpenAddress& open : listeners_) open.listener->Close();
  });
}

// The listeners of one node may share an address, so the transport would not report a duplicate
// port.
absl::Status CheckDistinctPorts(const config::Options& options) {
  if (options.port != 0 && options.port == options.tls_port)
    return absl::InvalidArgumentError("port and tls-port must differ");
  if (options.cluster_enabled && options.cluster_port != 0 &&
      (options.cluster_port == options.port || options.cluster_port == options.tls_port)) {
    return absl::InvalidArgumentError("cluster-port must differ from port and tls-port");
  }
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

// This configuration is common in containers, where only the network's rules keep other machines
// out.
void WarnIfOpenToAll(ExecutorState& state) {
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
  state.log.Warning(
      "WARNING: protected-mode is off and the default user has no password: every machine that "
      "reaches this server can read and change all data. Set requirepass, or bind it to addresses "
      "that only trusted machines reach.");
}

}  // namespace norn::net
