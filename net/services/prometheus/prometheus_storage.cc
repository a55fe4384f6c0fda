#include "net/services/prometheus/prometheus_storage.h"

#include <snappy.h>

#include <algorithm>
#include <new>
#include <string>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/command/shared_config_control.h"
#include "net/peer/login.h"
#include "net/services/prometheus/remote_read.h"
#include "net/services/prometheus/remote_write.h"
#include "net/wire/address_text.h"
#include "net/wire/bound_address.h"

namespace norn::net {
namespace {

constexpr std::string_view kRemoteWritePath = "/api/v1/write";
constexpr std::string_view kRemoteReadPath = "/api/v1/read";
constexpr size_t kRemoteBodyBytesMax = 32 << 20;  // compressed, and uncompressed
// Three bytes of snappy make at most 64.
constexpr size_t kSnappyRatioMax = 22;

// A node that has just started catches up within this time, unless it is partitioned.
constexpr Duration kCatchUpPatience = Duration::Seconds(2);

// One Prometheus sends up to 200 writes and 20 reads at once, and waits for them as long as these times. One thread runs them all, so
// more turns would only take more memory.
constexpr size_t kRemoteWritesMax = 512;
constexpr size_t kRemoteReadsMax = 128;
constexpr size_t kRemoteWriteTurns = 16;
constexpr size_t kRemoteReadTurns = 4;
constexpr Duration kRemoteWriteTime = Duration::Seconds(30);
constexpr Duration kRemoteReadTime = Duration::Seconds(60);

// Returns whether the client port listens on this local address too.
bool IsBoundForClients(const ExecutorState& state, std::string_view address) {
  const config::Options& options = state.options();
  const int64_t port = ParseInt64(address.substr(address.rfind(':') + 1)).value_or(0);
  const std::string any = AddressText(address.starts_with('[') ? "::" : "0.0.0.0", port);
  const auto covers = [&](const std::string& word) {
    const std::string bound = BoundAddress(state.env.network(), word, port);
    return bound == address || bound == any;
  };
  return std::ranges::any_of(options.bind, covers) ||
         (options.endpoint_port != 0 && std::ranges::any_of(options.endpoint_bind, covers));
}

// Returns whether a Content-Type names no message, or that of the path in protocol version 1.
bool NamesMessageOfPath(std::string_view type, std::string_view path) {
  constexpr std::string_view kParameter = "proto=";
  const size_t at = Lower(type).find(kParameter);
  if (at == std::string::npos) return true;
  std::string_view name = type.substr(at + kParameter.size());
  if (name.starts_with('"')) name.remove_prefix(1);
  return name.substr(0, name.find_first_of("\"; \t")) ==
         (path == kRemoteWritePath ? "prometheus.WriteRequest" : "prometheus.ReadRequest");
}

void CheckRemoteRequest(const HttpCall& call) {
  const config::Options& options = call.state().options();
  const HttpRequest& request = call.request();
  if (!IsBoundForClients(call.state(), call.connection().stream->LocalAddress())) {
    throw HttpError{403, "`bind` does not admit clients at this address"};
  }
  if (!call.connection().tls && options.port == 0) {
    throw HttpError{403, "this node takes no clients without TLS"};
  }
  if (request.method != "POST") throw HttpError{405, "POST only"};
  const std::string_view type = request.Header("content-type");
  if (!type.starts_with("application/x-protobuf") || !NamesMessageOfPath(type, request.path)) {
    throw HttpError{415, "the body must be application/x-protobuf, of protocol version 1"};
  }
  const std::string_view encoding = request.Header("content-encoding");
  if (!encoding.empty() && !WordIs(encoding, "snappy")) {
    throw HttpError{415, "the body must be compressed with snappy"};
  }
  if (const auto other = request.OtherParameter({"prefix", "retention", "db"})) {
    throw HttpError{400, "the URL takes prefix, retention and db, but not " + QuoteWord(*other)};
  }
}

// `share` accounts for the body on entry, and for the message on return.
std::string UncompressedMessage(std::string body, HttpCall::Share& share) {
  const HttpError malformed{400, "the body is not in snappy's block format"};
  size_t bytes = 0;
  if (!snappy::GetUncompressedLength(body.data(), body.size(), &bytes)) throw HttpError(malformed);
  if (bytes > kRemoteBodyBytesMax) throw HttpError{413, "the limit is 32 MiB, uncompressed"};
  if (bytes > kSnappyRatioMax * body.size()) throw HttpError(malformed);
  share.Grow(bytes);
  std::string message;
  if (!snappy::Uncompress(body.data(), body.size(), &message)) throw HttpError(malformed);
  share.Resize(bytes);
  return message;
}

HttpResponse ResponseOfError(const HttpError& error) {
  HttpResponse response{.status = error.status, .body = error.reason + "\n"};
  if (error.status == 401) response.more_headers = "WWW-Authenticate: Basic realm=\"norn\"\r\n";
  return response;
}

}  // namespace

PrometheusStorage::PrometheusStorage(Node& node, TlsEndpoint& tls, ClientEntrance entrance)
    : node_(node),
      tls_(tls),
      entrance_(std::move(entrance)),
      writes_{kRemoteWritesMax, Turns(kRemoteWriteTurns), Turns(kRemoteWriteTurns)},
      reads_{kRemoteReadsMax, Turns(kRemoteReadTurns), Turns(kRemoteReadTurns)} {}

bool PrometheusStorage::Serves(const HttpRequest& request) {
  return request.path == kRemoteWritePath || request.path == kRemoteReadPath;
}

std::optional<HttpResponse> PrometheusStorage::Answer(const HttpRequest& request,
                                                      HttpConnection& connection) {
  ExecutorState& state = node_.state(0);
  HttpStats& stats = state.stats.http;
  const bool writes = request.path == kRemoteWritePath;
  ++(writes ? stats.writes : stats.reads);
  HttpCall call(state, request, connection, writes ? kRemoteWriteTime : kRemoteReadTime);
  HttpError error{503, "the node is out of memory"};
  try {
    return Run(call, writes ? writes_ : reads_);
  } catch (const HttpError& thrown) {
    error = thrown;
  } catch (const std::bad_alloc&) {  // `error` says so
  }
  ++(!writes              ? stats.failed_reads
     : error.status < 500 ? stats.dropped_writes
                          : stats.deferred_writes);
  if (call.BreakResponse()) return std::nullopt;
  return ResponseOfError(error);
}

std::optional<HttpResponse> PrometheusStorage::Run(HttpCall& call, Room& room) {
  ExecutorStats& stats = call.state().stats;
  CheckRemoteRequest(call);
  if (room.admitted == room.admitted_max) {
    ++stats.http.rejected_connections;
    ++stats.connections_rejected;
    throw HttpError{503, "too many requests at once"};
  }
  ++room.admitted;
  const absl::Cleanup leave = [&room] { --room.admitted; };
  // A request reaches other shards with the rights of this node.
  SharedConfigControl* const spread = node_.shared_config();
  if (spread != nullptr && spread->MayLackUsers() &&
      !spread->AwaitCurrent(call.Now() + kCatchUpPatience)) {
    throw HttpError{503, std::string(kNotCurrent)};
  }
  LocalClient client(call, entrance_, tls_.Secures(PeerLinkPurpose(tls_)));
  HttpCall::Share share(call);
  Turn intake(room.intakes, call);
  std::string body = call.ReadBody(kRemoteBodyBytesMax, share, intake);
  if (room.turns.IsFull()) ++stats.http.queued_requests;
  Turn turn(room.turns, call);
  turn.Take();
  intake.Release();
  const std::string message = UncompressedMessage(std::move(body), share);
  if (&room == &writes_) {
    StoreWriteRequest(message, call, client, forwarder_ ? &*forwarder_ : nullptr);
    return HttpResponse();
  }
  AnswerReadRequest(message, call, client, turn);
  turn.Release();
  return call.EndResponse();
}

}  // namespace norn::net
