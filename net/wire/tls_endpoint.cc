#include "net/wire/tls_endpoint.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/config/subnets.h"
#include "engine/env/metered_executor.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "net/wire/address_text.h"

namespace norn::net {
namespace {

// A client that connects and says nothing holds a fiber for so long.
constexpr Duration kHandshakeMax = Duration::Seconds(10);
// A scanner, or a client with an old certificate that tries again and again, must not fill the log.
constexpr Duration kLogPause = Duration::Seconds(1);
constexpr Duration kWatchTurn = Duration::Seconds(1);

CertificateFacts FactsOf(const tls::Certificate& certificate) {
  return {.serial = certificate.serial, .expires_unix_s = certificate.expires_unix_s};
}

// Linux sends a SYN at once and after a second, so with this a host is asked each second.
constexpr Duration kConnectAttemptMax = Duration::Seconds(2);

absl::StatusOr<std::unique_ptr<env::Stream>> ConnectWithoutBackoff(
    env::Env& env, std::string_view address, Instant deadline,
    const std::function<bool()>& is_wanted) {
  const std::string host = HostOfAddress(address);
  // Resolving a name may take longer than one attempt.
  if (!config::ParseIpv4(host) && !config::ParseIpv6(host))
    return env.network().Connect(address, deadline);
  for (;;) {
    const Instant until = std::min(deadline, env.clock().Now() + kConnectAttemptMax);
    auto stream = env.network().Connect(address, until);
    const bool is_unanswered =
        absl::IsDeadlineExceeded(stream.status()) && env.clock().Now() >= until;
    if (!is_unanswered || (is_wanted && !is_wanted()) || env.clock().Now() >= deadline)
      return stream;
  }
}

}  // namespace

struct TlsEndpoint::PerExecutor {
  explicit PerExecutor(env::Executor& executor) : turns(executor) {}
  Settings settings;
  tls::HandshakeTurns turns;
  Instant logged_at = Instant::Past();
  uint64_t unlogged = 0;
};

TlsEndpoint::TlsEndpoint(Node& node) : node_(node), turn_(node.env().executor()) {
  // The cluster bus uses the spare executor.
  const bool uses_spare =
      node.state(0).options().cluster_enabled && env::SpareExecutorOf(node.env().executor());
  for (uint32_t i = 0; i < node.executor_count() + (uses_spare ? 1 : 0); ++i) {
    executors_.push_back(std::make_unique<PerExecutor>(node.env().executor()));
  }
}

TlsEndpoint::~TlsEndpoint() = default;

absl::Status TlsEndpoint::Apply(const config::Options& options) {
  while (applying_) turn_.Wait(Instant::Never());
  applying_ = true;
  const absl::Status applied = ApplyNow(options);
  if (applied.ok()) options_ = options;
  applying_ = false;
  turn_.WakeOne();
  return applied;
}

absl::Status TlsEndpoint::ApplyNow(const config::Options& options) {
  if (!tls::IsWanted(options)) {
    if (settings_.context != nullptr) Publish({});
    return absl::OkStatus();
  }
  if (NORN_PLANTED("tls-same-name") && watching_ && options.tls_auto_reload_interval == 0 &&
      options.tls_cert_file == options_.tls_cert_file)
    return absl::OkStatus();
  auto materials = tls::ReadMaterials(node_.env().disk(), options);
  if (!materials.ok()) return materials.status();
  if (NORN_PLANTED("tls-old-ca") && watching_) materials->ca = materials_.ca;
  auto context = tls::Context::Make(options, *materials, node_.env().entropy());
  if (!context.ok()) return context.status();
  // What is in force stays so: an order about a port must not fail because a certificate has expired since.
  const bool in_use = settings_.context != nullptr && *materials == materials_;
  if (!in_use) {
    const absl::Status valid = (*context)->CheckDates(options, node_.env().clock().Wall().unix_s());
    if (!valid.ok()) return valid;
  }
  materials_ = *std::move(materials);
  Publish({.context = *std::move(context),
           .replication = options.tls_replication,
           .cluster = options.tls_cluster});
  return absl::OkStatus();
}

void TlsEndpoint::Publish(const Settings& settings) {
  settings_ = settings;
  OnEveryExecutor(node_.env().executor(), static_cast<uint32_t>(executors_.size()),
                  [&](uint32_t i) {
                    if (i > 0 && watching_ && NORN_PLANTED("tls-one-thread")) return;
                    executors_[i]->settings = settings;
                  });
  const tls::Context* const context = settings.context.get();
  if (context == nullptr) return node_.SetTlsFacts({});
  if (!std::exchange(watching_, true)) {
    SpawnFiber(node_.env().executor(), [this] { WatchFiles(); });
  }
  node_.SetTlsFacts({.server = FactsOf(context->server()),
                     .alt = FactsOf(context->alt()),
                     .client = FactsOf(context->client()),
                     .ca = FactsOf(context->ca()),
                     .in_use = true});
  const int64_t now_s = node_.env().clock().Wall().unix_s();
  for (const tls::Certificate* used :
       {&context->server(), &context->alt(), &context->client(), &context->ca()}) {
    if (used->serial.empty() || used->expires_unix_s > now_s) continue;
    node_.state(0).log.Warning("The TLS certificate with serial number {} has expired",
                               used->serial);
  }
}

void TlsEndpoint::WatchFiles() {
  env::Env& env = node_.env();
  env::Logger& log = node_.state(0).log;
  std::string told;  // the last reason why not: it is told once
  Instant looked_at = env.clock().Now();
  for (;;) {
    env.executor().Park(env.clock().Now() + kWatchTurn);
    const Duration interval = Duration::Seconds(node_.state(0).options().tls_auto_reload_interval);
    if (interval.ns == 0 || settings_.context == nullptr || applying_) continue;
    if (env.clock().Now() - looked_at < interval) continue;
    looked_at = env.clock().Now();
    const auto found = tls::ReadMaterials(env.disk(), options_);
    if (applying_ || (found.ok() && *found == materials_)) continue;
    const absl::Status applied = found.ok() ? Apply(config::Options(options_)) : found.status();
    if (applied.ok()) {
      log.Notice("Reloaded TLS certificates and keys that changed on disk");
      told.clear();
    } else if (told != MessageOf(applied)) {
      told = MessageOf(applied);
      log.Warning("Keeping the previous TLS certificates and keys: {}", told);
      if (NORN_PLANTED("tls-watch-ends")) return;
    }
  }
}

bool TlsEndpoint::Secures(Purpose purpose) const {
  const Settings& here = Here().settings;
  return purpose == Purpose::kCluster ? here.cluster : here.replication;
}

absl::StatusOr<std::unique_ptr<env::Stream>> TlsEndpoint::Connect(
    std::string_view address, Purpose purpose, Instant deadline,
    const std::function<bool()>& is_wanted) {
  auto transport = ConnectWithoutBackoff(node_.env(), address, deadline, is_wanted);
  if (!transport.ok() || !Secures(purpose)) return transport;
  PerExecutor& here = Here();
  auto stream =
      std::make_unique<tls::Stream>(node_.env(), *here.settings.context, *std::move(transport),
                                    tls::Stream::Side::kMade, tls::Stream::PeerCheck::kRequired);
  const absl::Status agreed = stream->Handshake(here.turns, deadline);
  if (agreed.ok()) return stream;
  return absl::FailedPreconditionError(
      fmt::format("{}: TLS handshake: {}", address, MessageOf(agreed)));
}

std::unique_ptr<tls::Stream> TlsEndpoint::Accept(std::unique_ptr<env::Stream> transport,
                                                 tls::Stream::PeerCheck check) {
  PerExecutor& here = Here();
  const std::string peer = transport->PeerAddress();
  if (here.settings.context == nullptr) return nullptr;  // switched off since it connected
  auto stream =
      std::make_unique<tls::Stream>(node_.env(), *here.settings.context, std::move(transport),
                                    tls::Stream::Side::kAccepted, check);
  const absl::Status agreed =
      stream->Handshake(here.turns, node_.env().clock().Now() + kHandshakeMax);
  if (agreed.ok()) return stream;
  NoteFailure(peer, agreed);
  return nullptr;
}

void TlsEndpoint::NoteFailure(const std::string& peer, const absl::Status& why) {
  const auto executor = static_cast<uint32_t>(node_.env().executor().Current());
  // The spare executor has neither counters nor a log.
  if (executor == node_.executor_count())
    return PostCall(node_.env().executor(), 0, [this, peer, why] { NoteFailure(peer, why); });
  ExecutorState& state = node_.state(executor);
  ++state.stats.tls_handshakes_failed;
  PerExecutor& here = Here();
  const Instant now = node_.env().clock().Now();
  if (here.logged_at != Instant::Past() && now - here.logged_at < kLogPause) {
    ++here.unlogged;
    return;
  }
  here.logged_at = now;
  const uint64_t others = std::exchange(here.unlogged, 0);
  const std::string before =
      others == 0 ? "" : fmt::format(" ({} more since the last such line)", others);
  state.log.Warning("Error accepting a TLS connection from {}: {}{}", peer, MessageOf(why), before);
}

}  // namespace norn::net
