#include "net/prometheus_storage.h"

#include <fmt/format.h>
#include <snappy.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/cluster/names/redirect.h"
#include "engine/keyspace/effect_log.h"
#include "net/peer/login.h"
#include "net/wire/address_text.h"
#include "net/wire/local_streams.h"
#include "net/wire/prometheus_messages.h"
#include "net/wire/resp_client.h"

namespace norn::net {
namespace {

constexpr std::string_view kRemoteWritePath = "/api/v1/write";
constexpr std::string_view kRemoteReadPath = "/api/v1/read";
constexpr std::string_view kProtobufType = "application/x-protobuf";
constexpr size_t kRemoteBodyBytesMax = 32 << 20;  // compressed, and uncompressed
constexpr size_t kRemoteSamplesMax = 20'000'000;  // of one read
constexpr int kForwardRoundsMax = 4;
constexpr Duration kRemoteRequestTime = Duration::Seconds(30);
// Retention counts back from the newest sample, so one from a wrong clock would erase its series. Prometheus' receiver has this limit too.
constexpr int64_t kRemoteAheadMaxMs = 10 * 60 * 1000;

// Ends a request.
struct RemoteRefusal {
  int status;
  std::string reason;
};

// Prometheus sends a request again after 5xx, and drops it after 4xx.
int StatusOfError(std::string_view error) {
  const std::string_view code = error.substr(0, error.find(' '));
  if (code == "NOAUTH" || code == "WRONGPASS" || error.starts_with("ERR AUTH")) return 401;
  if (code == "NOPERM" || code == "DENIED") return 403;
  return code == "WRONGTYPE" || error.starts_with("ERR TSDB") || error.starts_with("ERR DB") ? 400
                                                                                             : 503;
}

// Returns whether the client port listens on this local address too.
bool IsBoundForClients(const config::Options& options, std::string_view address) {
  const int64_t port = ParseInt64(address.substr(address.rfind(':') + 1)).value_or(0);
  const std::string any = AddressText(address.starts_with('[') ? "::" : "0.0.0.0", port);
  return std::any_of(options.bind.begin(), options.bind.end(), [&](const std::string& word) {
    const std::string bound = ParseBind(word, port).address;
    return bound == address || bound == any;
  });
}

using RemoteCommand = PeerCommand;

// Commands that were redirected to the same endpoint.
struct RemoteBatch {
  cluster::Redirect to;
  std::vector<RemoteCommand> commands;
};

}  // namespace

// One request. Its functions throw RemoteRefusal.
class PrometheusStorage::Exchange {
 public:
  Exchange(PrometheusStorage& storage, const HttpRequest& request, HttpConnection& connection)
      : storage_(storage),
        env_(storage.node_.env()),
        options_(storage.node_.state(0).options()),
        request_(request),
        connection_(connection),
        prefix_(request.Parameter("prefix")),
        db_(request.Parameter("db")),
        deadline_(env_.clock().Now() + kRemoteRequestTime) {}

  HttpResponse Run() {
    CheckRequest();
    Enter();
    const std::string message = ReadMessage();
    return request_.path == kRemoteWritePath ? Write(message) : Read(message);
  }

 private:
  void CheckRequest() const {
    if (!IsBoundForClients(options_, connection_.stream->LocalAddress())) {
      throw RemoteRefusal{403, "`bind` does not admit clients at this address"};
    }
    if (!connection_.tls && options_.port == 0) {
      throw RemoteRefusal{403, "this node takes no clients without TLS"};
    }
    if (request_.method != "POST") throw RemoteRefusal{405, "POST only"};
    // A web page cannot send this type without the server's consent.
    const std::string_view type = request_.Header("content-type");
    if (!type.starts_with(kProtobufType) || type.find("write.v2") != std::string_view::npos) {
      throw RemoteRefusal{415, "the body must be application/x-protobuf, of protocol version 1"};
    }
    if (!db_.empty() && !ParseUint64(db_)) throw RemoteRefusal{400, "db must be a number"};
  }

  // ---- as a client ----

  std::vector<Reply> Pipeline(std::span<const RemoteCommand> commands) {
    ByteBuffer bytes;
    for (const RemoteCommand& command : commands) {
      AppendCommand(&bytes, std::vector<std::string_view>(command.begin(), command.end()));
    }
    commands_before_ = std::exchange(commands_sent_, commands_sent_ + commands.size());
    std::vector<Reply> replies;
    if (!commands.empty() && client_.connected()) client_.Send(bytes.view(), deadline_);
    while (replies.size() < commands.size()) {
      std::optional<Reply> reply = client_.connected() ? client_.Read(deadline_) : std::nullopt;
      if (!reply) throw RemoteRefusal{503, "a node has closed the connection, or is too slow"};
      replies.push_back(*std::move(reply));
    }
    return replies;
  }

  // Returns the redirect of command `i` of the last pipeline. A commit that fails replaces the reply, and so voids it.
  std::optional<cluster::Redirect> RedirectHere(size_t i, const Reply& reply) const {
    const auto found = redirects_->find(commands_before_ + i + 1);
    if (found == redirects_->end() || found->second.ErrorText() != reply.text) return std::nullopt;
    return found->second;
  }

  // Another node's redirect is text on the wire.
  static std::optional<cluster::Redirect> RedirectOfPeer(const Reply& reply) {
    return reply.IsError() ? cluster::Redirect::FromError(reply.text) : std::nullopt;
  }

  Reply Call(const RemoteCommand& command) {
    Reply reply = std::move(Pipeline({&command, 1})[0]);
    if (reply.IsError()) throw RemoteRefusal{StatusOfError(reply.text), reply.text};
    return reply;
  }

  // Refuses a stranger before its body takes any memory.
  void Enter() {
    auto [ours, theirs] = MakeStreamPair(env_.executor(), *connection_.stream, redirects_);
    storage_.entrance_.admit(std::move(theirs), connection_.names,
                             storage_.tls_.Secures(PeerLinkPurpose(storage_.tls_)));
    client_ = RespClient(std::move(ours));
    // The client's own AUTH, which may have an empty password.
    if (const std::optional<HttpRequest::Login> login = request_.BasicLogin()) {
      Call({"AUTH", login->user.empty() ? "default" : login->user, login->password});
    }
    if (!db_.empty() && db_ != "0") Call({"SELECT", db_});
    Call({"HELLO"});  // which every user may send
  }

  std::string ReadMessage() {
    const std::optional<uint64_t> length = ParseUint64(request_.Header("content-length"));
    if (!length) throw RemoteRefusal{411, "Content-Length is missing"};
    if (*length > kRemoteBodyBytesMax) throw RemoteRefusal{413, "the limit is 32 MiB"};
    std::string body(*length, '\0');
    for (size_t at = 0; at < body.size();) {
      const env::IoResult read = connection_.stream->Read(std::span(body).subspan(at), deadline_);
      if (!read.ok()) throw RemoteRefusal{503, "the body is incomplete"};
      at += read.bytes;
    }
    size_t bytes = 0;
    if (snappy::GetUncompressedLength(body.data(), body.size(), &bytes) &&
        bytes > kRemoteBodyBytesMax) {
      throw RemoteRefusal{413, "the limit is 32 MiB, uncompressed"};
    }
    std::string message;
    if (!snappy::Uncompress(body.data(), body.size(), &message)) {
      throw RemoteRefusal{400, "the body is not in snappy's block format"};
    }
    return message;
  }

  // ---- remote write ----

  HttpResponse Write(std::string_view message) {
    auto all = ParseWriteRequest(message);
    if (!all) throw RemoteRefusal{400, "the body is no WriteRequest"};
    const std::string retention = request_.Parameter("retention");
    std::vector<RemoteCommand> commands;
    const int64_t latest_ms = env_.clock().Wall().unix_ms() + kRemoteAheadMaxMs;
    const auto is_ahead = [latest_ms](const auto& sample) { return sample.time_ms > latest_ms; };
    for (PrometheusSeries& series : *all) {
      if (series.has_histograms) NoteFailure(400, "native histograms are not stored");
      if (std::erase_if(series.samples, is_ahead) > 0) {
        NoteFailure(400, "samples are more than 10 minutes ahead of this node's clock: " +
                             SeriesNameOf(series.labels));
      }
      if (series.samples.empty()) continue;
      RemoteCommand& command = commands.emplace_back(
          RemoteCommand{"TS._PUT", prefix_ + SeriesNameOf(series.labels), retention,
                        std::string(timeseries::BytesOfSamples(series.samples))});
      for (const Label& label : series.labels) {
        command.emplace_back(label.name);
        command.emplace_back(label.value);
      }
    }
    NoteReplies(Pipeline(commands), commands, /*forwarded=*/false);
    for (int round = 0; round < kForwardRoundsMax; ++round) {
      for (auto& [endpoint, batch] : std::exchange(redirected_, {}))
        Forward(batch.to, std::move(batch.commands));
    }
    if (!redirected_.empty()) NoteFailure(503, "the nodes disagree about the owner of a slot");
    if (failure_) throw RemoteRefusal(*failure_);
    return {};
  }

  // Keeps the highest status, so that a request is repeated if any part of it could succeed then.
  void NoteFailure(int status, std::string_view reason) {
    if (!failure_ || status > failure_->status) failure_ = {status, std::string(reason)};
  }

  // Moves the commands that were redirected to redirected_.
  void NoteReplies(std::span<const Reply> replies, std::span<RemoteCommand> commands,
                   bool forwarded) {
    for (size_t i = 0; i < replies.size(); ++i) {
      const std::string& text = replies[i].text;
      if (const auto redirect =
              forwarded ? RedirectOfPeer(replies[i]) : RedirectHere(i, replies[i])) {
        if (forwarded && NORN_PLANTED("forwarded-once")) continue;
        RemoteBatch& batch = redirected_[redirect->endpoint];
        batch.to = *redirect;
        if (redirect->kind == cluster::Redirect::Kind::kAsk) batch.commands.push_back({"ASKING"});
        batch.commands.push_back(std::move(commands[i]));
      } else if (replies[i].IsError()) {
        const int status = StatusOfError(text);
        NoteFailure(forwarded && status != 400 ? 503 : status, text);
      } else if (replies[i].type == ReplyType::kInteger && text != "0") {
        NoteFailure(400, "samples are older than the retention of " + commands[i][1]);
      }
    }
  }

  void Forward(const cluster::Redirect& to, std::vector<RemoteCommand> commands) {
    CHECK(storage_.peers_ != nullptr);  // only a cluster redirects
    PeerPool& pool = *storage_.peers_;
    const std::optional<PeerNode> node = pool.directory().FindAt(to.host(), to.port());
    if (!node) return NoteFailure(503, fmt::format("{}: no node is known there", to.endpoint));
    const auto db = static_cast<uint32_t>(ParseUint64(db_).value_or(0));
    // The pool may repeat the writes, as Prometheus itself does after a failure.
    const auto replies = pool.Ask({.node = node->id, .db = db}, commands, deadline_);
    if (!replies.ok()) {
      return NoteFailure(503, fmt::format("{} {}", to.endpoint, MessageOf(replies.status())));
    }
    NoteReplies(*replies, commands, /*forwarded=*/true);
  }

  // ---- remote read ----

  RemoteCommand FetchOf(const PrometheusQuery& query) const {
    RemoteCommand command = {"TS._FETCH",
                             std::to_string(std::max<int64_t>(query.from_ms, 0)),
                             std::to_string(std::max<int64_t>(query.to_ms, 0)),
                             "PREFIX",
                             prefix_,
                             "LIMIT",
                             std::to_string(kRemoteSamplesMax),
                             "WITHLABELS",
                             "EXCLUDEEMPTY",
                             "FILTER"};
    command.insert(command.end(), query.matchers.begin(), query.matchers.end());
    // Automatic compactions have the labels of their source, and would count twice in a sum.
    const bool wants_compactions =
        std::any_of(query.matchers.begin(), query.matchers.end(),
                    [](const std::string& matcher) { return matcher.starts_with("time_bucket="); });
    if (!wants_compactions) command.emplace_back("time_bucket=");
    return command;
  }

  HttpResponse Read(std::string_view message) {
    const auto queries = ParseReadRequest(message);
    if (!queries) throw RemoteRefusal{400, "the body is no ReadRequest"};
    std::string response;
    size_t samples = 0;
    for (const PrometheusQuery& query : *queries) {
      const Reply fetched = Call(FetchOf(query));
      std::vector<PrometheusSeries> result;
      for (const Reply& series : fetched.elements) {
        result.push_back(SeriesOfReply(series));
        samples += result.back().samples.size();
        if (samples > kRemoteSamplesMax)
          throw RemoteRefusal{400, "more than 20000000 samples match"};
      }
      AppendQueryResult(result, &response);
    }
    HttpResponse answer{.type = kProtobufType, .more_headers = "Content-Encoding: snappy\r\n"};
    snappy::Compress(response.data(), response.size(), &answer.body);
    return answer;
  }

  static PrometheusSeries SeriesOfReply(const Reply& reply) {
    std::map<std::string_view, std::string_view> sorted;
    for (const Reply& label : reply.elements[1].elements) {
      sorted.emplace(label.elements[0].text, label.elements[1].text);
    }
    PrometheusSeries series{{}, *timeseries::SamplesOfBytes(reply.elements[2].text)};
    for (const auto& [name, value] : sorted) series.labels.push_back({name, value});
    return series;
  }

  PrometheusStorage& storage_;
  env::Env& env_;
  const config::Options options_;  // a copy: CONFIG SET may run meanwhile
  const HttpRequest& request_;
  HttpConnection& connection_;
  const std::string prefix_;
  const std::string db_;
  const Instant deadline_;
  RespClient client_;
  const std::shared_ptr<RedirectsByCommand> redirects_ = std::make_shared<RedirectsByCommand>();
  uint64_t commands_sent_ = 0;
  uint64_t commands_before_ = 0;                   // the last pipeline
  std::map<std::string, RemoteBatch> redirected_;  // by endpoint
  std::optional<RemoteRefusal> failure_;
};

bool PrometheusStorage::Serves(const HttpRequest& request) {
  return request.path == kRemoteWritePath || request.path == kRemoteReadPath;
}

HttpResponse PrometheusStorage::Answer(const HttpRequest& request, HttpConnection& connection) {
  try {
    return std::make_unique<Exchange>(*this, request, connection)->Run();
  } catch (const RemoteRefusal& refusal) {
    return {
        .status = refusal.status,
        .body = refusal.reason + "\n",
        .more_headers = refusal.status == 401 ? "WWW-Authenticate: Basic realm=\"norn\"\r\n" : ""};
  }
}

}  // namespace norn::net
