#include "net/services/prometheus/metrics_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <new>
#include <span>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/byte_buffer.h"
#include "engine/base/status.h"
#include "engine/cluster/view/forming.h"
#include "engine/command/shared_config_control.h"
#include "engine/config/node_timeout.h"
#include "engine/config/words.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/fiber/spawn.h"
#include "engine/metrics/node_metrics.h"
#include "net/cluster/cluster_view.h"
#include "net/cluster/node_names.h"
#include "net/endpoint/hub.h"
#include "net/services/prometheus/child_figures.h"
#include "net/wire/accept_loop.h"
#include "net/wire/http_head.h"
#include "net/wire/local_streams.h"
#include "net/wire/write_all.h"

namespace norn::net {
namespace {

constexpr size_t kIdleConnectionsMax = 512;
constexpr size_t kScrapesMax = 32;
constexpr Duration kRequestTime = Duration::Seconds(5);
constexpr Duration kReplyTime = Duration::Seconds(10);
constexpr Duration kUnreachedMin = Duration::Seconds(2);

constexpr std::string_view kPrometheusType = "text/plain; version=0.0.4; charset=utf-8";
constexpr std::string_view kOpenMetricsType =
    "application/openmetrics-text; version=1.0.0; charset=utf-8";

// A primary that only cannot vote still serves, and must stay in the Service.
bool HasUnfitDisk(const cluster::ClusterNode& self) {
  return self.data.disk_stalled || (self.data.cannot_save && !self.owns_slots());
}

// Returns the name of an owner that the cluster has not declared failed, so that other endpoints may reach it; "": there is none.
std::string NameOfLiveOwner(std::span<const endpoint::MapNode* const> owners) {
  const auto live = std::ranges::find_if(owners, [](const endpoint::MapNode* owner) {
    return owner->health != cluster::Health::kFailed;
  });
  return live == owners.end() ? "" : (*live)->id.short_name();
}

}  // namespace

// While this object exists, the connection may be closed to make room.
class MetricsServer::Idle {
 public:
  Idle(MetricsServer& server, const std::shared_ptr<env::Stream>& transport)
      : server_(server), number_(++server.idle_count_) {
    if (server.idle_.size() == kIdleConnectionsMax) server.CloseOldestIdle();
    server.idle_[number_] = transport;
  }
  Idle(const Idle&) = delete;
  Idle& operator=(const Idle&) = delete;
  ~Idle() { server_.idle_.erase(number_); }

 private:
  MetricsServer& server_;
  const uint64_t number_;
};

MetricsServer::MetricsServer(const ServiceContext& service)
    : node_(service.node),
      storage_(node_, service.tls, service.entrance),
      more_figures_(service.more_figures),
      services_(service.services),
      own_cluster_(service.cluster),
      peers_(service.peers) {
  if (peers_ != nullptr && node_.state(0).slot_rules) storage_.set_peers(*peers_);
}

absl::Status MetricsServer::Start() {
  started_ = true;
  cluster_ = own_cluster_;
  return absl::OkStatus();
}

absl::Status MetricsServer::CheckPort(const config::Options& options) {
  const int64_t port = options.metrics_port;
  if (port == 0 || (port != options.port && port != options.tls_port)) return absl::OkStatus();
  return absl::InvalidArgumentError("metrics-port is the port of clients");
}

absl::Status MetricsServer::Listen(const config::Options& options) {
  if (absl::Status apart = CheckPort(options); !apart.ok()) return apart;
  std::vector<BindAddress> places;
  if (options.metrics_port != 0) {
    for (const std::string& word : options.metrics_bind) {
      places.push_back(ParseBind(word, options.metrics_port));
    }
    if (places.empty()) return absl::InvalidArgumentError("metrics-port needs metrics-bind");
  }
  const std::vector<BindAddress> before = std::exchange(places_, places);
  // Stops first, because a previous address may conflict: 127.0.0.1 and * overlap.
  Stop();
  absl::Status status = Open(places);
  if (status.ok()) return status;
  Stop();
  places_ = before;
  Open(before).IgnoreError();
  return status;
}

void MetricsServer::Stop() {
  for (const auto& listener : listeners_) listener->Close();
  listeners_.clear();
}

absl::Status MetricsServer::Open(const std::vector<BindAddress>& places) {
  absl::Status missing;
  for (const BindAddress& place : places) {
    auto opened = node_.env().network().Listen(place.address, {});
    if (!opened.ok()) {
      missing = absl::UnavailableError(fmt::format("Failed listening on {} (metrics-port): {}",
                                                   place.address, MessageOf(opened.status())));
      if (place.optional) continue;
      return missing;
    }
    listeners_.emplace_back(*std::move(opened));
    SpawnFiber(node_.env().executor(),
               [this, listener = listeners_.back()] { AcceptLoop(listener); });
  }
  return listeners_.empty() ? missing : absl::OkStatus();
}

void MetricsServer::AcceptLoop(std::shared_ptr<env::Listener> listener) {
  env::Env& env = node_.env();
  const auto serve = [&](const std::shared_ptr<env::Stream>& transport) {
    try {
      SpawnFiber(env.executor(), [this, transport] { Serve(transport); });
    } catch (const std::bad_alloc&) {
      CountRejected();
    }
    env.executor().Yield();  // a request that is there does not count as idle
  };
  RunAcceptLoop(env, *listener, serve, [this](const absl::Status&) { CloseOldestIdle(); });
}

void MetricsServer::CloseOldestIdle() {
  if (idle_.empty()) return;
  idle_.extract(idle_.begin()).mapped()->Close();
  CountRejected();
}

void MetricsServer::CountRejected() {
  ExecutorStats& stats = node_.state(0).stats;
  ++stats.http.rejected_connections;
  ++stats.connections_rejected;
}

HttpConnection MetricsServer::Greet(const std::shared_ptr<env::Stream>& transport,
                                    Instant deadline) {
  constexpr char kTlsHandshake = 0x16;
  char first = 0;
  if (!transport->Read({&first, 1}, deadline).ok()) return {};
  HttpConnection connection{Unread({first}, transport)};
  connection.tls = first == kTlsHandshake && node_.state(0).options().tls_port != 0;
  if (connection.tls) {
    connection.stream = storage_.entrance().secure(std::move(connection.stream), &connection.names);
  }
  return connection;
}

void MetricsServer::Serve(const std::shared_ptr<env::Stream>& transport) {
  env::Env& env = node_.env();
  auto idle = std::make_unique<Idle>(*this, transport);
  const Instant began = env.clock().Now();
  HttpConnection connection = Greet(transport, began + kRequestTime);
  if (connection.stream == nullptr) return;
  // A handshake has its own limit.
  const Instant greeted = connection.tls ? env.clock().Now() : began;
  std::string head;
  // Sends no status in that case, because a status could make Prometheus drop its samples.
  if (!ReadHttpHead(connection.stream, greeted + kRequestTime, head)) return;
  idle.reset();
  const std::optional<HttpResponse> response = Answer(head, connection);
  idle = std::make_unique<Idle>(*this, transport);
  env::Stream& stream = *connection.stream;
  if (response) {
    std::string text = response->Head();
    if (!head.starts_with("HEAD ")) text += response->body;
    if (!WriteAll(stream, text, env.clock().Now() + kReplyTime)) return;
  }
  stream.ShutdownWrite();
  // Waits until the peer has read the response: closing with unread input would reset the connection.
  const Instant until = env.clock().Now() + kRequestTime;
  char rest[8192];
  while (stream.Read(rest, until).ok() && env.clock().Now() < until) env.executor().Yield();
}

std::optional<HttpResponse> MetricsServer::Answer(std::string_view head,
                                                  HttpConnection& connection) {
  if (head.size() >= kHttpHeadBytesMax) {
    return HttpResponse{.status = 431, .body = "the head of the request is too long\n"};
  }
  const std::optional<HttpRequest> request = HttpRequest::Parse(head);
  if (!request) return HttpResponse{.status = 400, .body = "not an HTTP request\n"};
  const std::string_view path = request->path;
  // Uptime checkers look like browsers, and a probe reveals almost nothing.
  const bool probes = path == "/health" || path == "/ready" || path == "/in-step";
  if (request->IsFromPage() || (!probes && request->IsFromBrowserByName())) {
    ++node_.state(0).stats.http.browser_requests;
    return HttpResponse{
        .status = 403,
        .body = "web pages may not use this port; in a browser, open it by its IP address\n"};
  }
  if (PrometheusStorage::Serves(*request)) return storage_.Answer(*request, connection);
  if (request->method != "GET" && request->method != "HEAD") {
    return HttpResponse{.status = 405, .body = "GET only\n"};
  }
  if (path == "/health") return HttpResponse{.body = "ok\n"};
  if (path == "/ready") return Ready();
  if (path == "/in-step") return ProbeInStep();
  if (path == "/metrics") return Scrape(*request);
  return HttpResponse{.status = 404, .body = "/metrics, /health, /ready and /in-step are here\n"};
}

HttpResponse MetricsServer::Probe(std::string (*why_not)(const Readiness&),
                                  std::string cut_off_owner) {
  SharedConfigControl* const spread = node_.shared_config();
  const config::Options& options = node_.state(0).options();
  const int64_t target =
      options.target_sync_replicas < 0 ? INT64_MAX : options.target_sync_replicas;
  // Before its join a proxy has no cluster to catch up with, and reports the routes that it lacks.
  const bool unjoined =
      cluster_ != nullptr && options.endpoint_only && cluster_->view().nodes().size() == 1;
  Readiness readiness = {
      .loading = !started_ || node_.IsLoading(),
      .rebuilding = node_.state(0).indexes->Rebuilding(),
      .behind = spread != nullptr && spread->IsBehind() && !unjoined,
      .disk_stalled = cluster_ != nullptr && HasUnfitDisk(cluster_->view().self()),
      .shutting_down = node_.IsShuttingDown(),
      .replication = node_.replication().View().info,
      .cluster = ClusterInfo(),
      .cut_off_owner = std::move(cut_off_owner),
      .joins_set_below = options.sync_eligible ? target : 0,
      .awaits_vote = AwaitsVote(),
      .indispensable_next = IndispensableNext()};
  if (cluster_ != nullptr)
    readiness.cluster += cluster_->Info();  // the votes, the lease and the link
  for (const auto& service : services_) service->AddToReadiness(readiness);
  const std::string reasons = why_not(readiness);
  if (reasons.empty()) return {.body = "ready\n"};
  return {.status = 503, .body = reasons};
}

// One failed shard of several does not fail this probe, or a load balancer would have no endpoint left for the other shards.
HttpResponse MetricsServer::Ready() {
  const std::vector<const endpoint::MapNode*> unreached = UnreachedOwners();
  const bool reaches_none = !unreached.empty() && unreached.size() == hub_->map().shards().size();
  return Probe(WhyNotReady,
               reaches_none ? unreached[0]->id.short_name() : NameOfLiveOwner(unreached));
}

// Forwarding is all that a proxy does. A data node is in step whether or not it reaches other shards.
HttpResponse MetricsServer::ProbeInStep() {
  const bool is_proxy = node_.state(0).options().endpoint_only;
  HttpResponse response = Probe(WhyNotInStep, is_proxy ? NameOfLiveOwner(UnreachedOwners()) : "");
  was_in_step_ |= response.status == HttpResponse().status;
  return response;
}

// An owner that all nodes miss is replaced or declared failed within two node timeouts. Failing a probe earlier would fail it at all
// endpoints during each failover. A busy owner is waited for longer, by the cluster too.
std::vector<const endpoint::MapNode*> MetricsServer::UnreachedOwners() const {
  std::vector<const endpoint::MapNode*> unreached;
  if (cluster_ == nullptr) return unreached;
  const config::Options& options = node_.state(0).options();
  const Duration long_timeout = config::LongNodeTimeout(options);
  const Duration timeout = config::HasShortNodeTimeout(options)
                               ? Duration::Millis(config::kShortNodeTimeoutMs)
                               : long_timeout;
  const Instant now = node_.env().clock().Now();
  for (const endpoint::MapNode* const owner : hub_->map().shards()) {
    const std::optional<Instant> since = hub_->outages().SilentSince(owner->id);
    if (!since) continue;
    const bool is_busy = cluster_->started_member()->detector().IsBusy(owner->id, now);
    if (now - *since >= std::max((is_busy ? long_timeout : timeout) * 2, kUnreachedMin))
      unreached.push_back(owner);
  }
  return unreached;
}

// Only until this node has been in step once, like IndispensableNext.
bool MetricsServer::AwaitsVote() const {
  return !was_in_step_ && cluster_ != nullptr && cluster_->view().voters().AwaitsVote();
}

// A StatefulSet stops the pod below this one as soon as this one is ready, whatever the state of the pods further down. This is checked
// only until this node has been in sync once: afterwards, failing the probe would only take it out of service.
std::string MetricsServer::IndispensableNext() const {
  const config::Options& options = node_.state(0).options();
  if (was_in_step_ || cluster_ == nullptr || !options.elastic_shards.on() ||
      options.elastic_replicas == 0) {
    return "";
  }
  const cluster::Topology& view = cluster_->view();
  const std::string own_name = StableNameOf(view.self());
  const std::optional<NumberedName> own = ParseNumberedName(own_name);
  if (!own || own->number == 0) return "";
  const std::string next = fmt::format("{}-{}", own->set, own->number - 1);
  const bool needed = std::ranges::any_of(view.in_order(), [&](const cluster::ClusterNode* node) {
    return StableNameOf(*node) == next && cluster::IsIndispensable(view, *node);
  });
  return needed ? next : "";
}

HttpResponse MetricsServer::Scrape(const HttpRequest& request) {
  if (scrapes_ == kScrapesMax) {
    CountRejected();
    return {.status = 503, .body = "too many requests at once\n"};
  }
  ++scrapes_;
  const absl::Cleanup leave = [this] { --scrapes_; };
  std::string more_info = ClusterInfo();
  more_info += SearchInfo();
  if (more_figures_) more_info += more_figures_();
  const bool open =
      config::Lower(request.headers).find("application/openmetrics-text") != std::string::npos;
  HttpResponse response{.type = open ? kOpenMetricsType : kPrometheusType};
  const config::Options& options = node_.state(0).options();
  const bool with_prefixes = options.metrics_key_prefixes;
  FiguresOfChildren children;
  if (cluster_ != nullptr && options.endpoint_only &&
      options.elastic_provider == config::ElasticProvider::kLocal) {
    children = AskChildFigures(node_.env(), *peers_, cluster_->view(), with_prefixes);
  }
  KeyReportControl& reports = *node_.key_reports();
  const bool walks_keys = with_prefixes && !node_.state(0).condition.loading;
  std::vector<KeyFigures> keys = std::move(children.keys);
  keys.push_back({.node = "",
                  .groups = reports.Groups(),
                  .prefixes = walks_keys ? reports.LastPrefixes() : nullptr});
  const NodeStats stats = node_.GatherStatsInPassing();
  env::Clock& clock = node_.env().clock();
  UseInfo(node_, stats, clock.Wall(), clock.Now(), ~InfoSections{0}, [&](const InfoFacts& facts) {
    response.body =
        NodeMetrics(facts, more_info, open ? MetricFormat::kOpenMetrics : MetricFormat::kPrometheus,
                    children.info, keys);
  });
  return response;
}

std::string MetricsServer::ClusterInfo() {
  if (node_.cluster() == nullptr || !started_) return {};
  return node_.cluster()->State();
}

std::string MetricsServer::SearchInfo() {
  ExecutorState& state = node_.state(0);
  SearchControl::Totals totals;
  state.partitions[0]->lock().Visit(state.env.executor(), [&] { totals = state.indexes->Sum(); });
  return SearchFigures(totals);
}

}  // namespace norn::net
