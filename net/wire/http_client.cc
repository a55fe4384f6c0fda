#include "net/wire/http_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/config/words.h"
#include "engine/persist/file_source.h"
#include "engine/tls/stream.h"
#include "net/wire/address_text.h"
#include "net/wire/write_all.h"

namespace norn::net {
namespace {

constexpr size_t kHttpPieceBytes = size_t{64} * 1024;

int64_t DefaultPort(bool tls) { return tls ? 443 : 80; }

bool ConsistsOf(std::string_view text, std::string_view characters) {
  return !text.empty() && text.find_first_not_of(characters) == std::string_view::npos;
}

}  // namespace

std::optional<HttpOrigin> HttpOrigin::Parse(std::string_view url) {
  HttpOrigin origin{.tls = url.starts_with("https://")};
  if (!origin.tls && !url.starts_with("http://")) return std::nullopt;
  url.remove_prefix(url.find("//") + 2);
  if (url.ends_with('/')) url.remove_suffix(1);
  origin.port = DefaultPort(origin.tls);
  if (const size_t colon = url.rfind(':'); colon != url.npos && !url.ends_with(']')) {
    origin.port = ParseInt64(url.substr(colon + 1)).value_or(0);
    url = url.substr(0, colon);
  }
  const bool is_v6 = url.starts_with('[') && url.ends_with(']');
  origin.host = is_v6 ? url.substr(1, url.size() - 2) : url;
  const bool is_host = ConsistsOf(
      origin.host, is_v6 ? "0123456789abcdefABCDEF:."
                         : "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-._");
  if (!is_host || origin.port < 1 || origin.port > UINT16_MAX) return std::nullopt;
  return origin;
}

std::string HttpOrigin::Authority() const {
  const std::string address = AddressText(host, port);
  return port == DefaultPort(tls) ? address.substr(0, address.rfind(':')) : address;
}

HttpClient::HttpClient(env::Env& env, HttpOrigin origin, HttpClientOptions options)
    : env_(env), origin_(std::move(origin)), options_(std::move(options)) {}

void HttpClient::CloseSpare() {
  while (idle_.size() > 1) idle_.pop_back();
}

absl::StatusOr<HttpReply> HttpClient::Call(std::string_view head, std::string_view body,
                                           Instant deadline) {
  const bool has_length = !body.empty() || head.starts_with("PUT ");
  const std::string whole_head =
      fmt::format("{}User-Agent: norn/{}\r\n{}\r\n", head, kVersion,
                  has_length ? fmt::format("Content-Length: {}\r\n", body.size()) : "");
  const bool was_kept = !idle_.empty();
  Connection connection = was_kept ? std::move(idle_.back()) : Connection();
  if (was_kept) idle_.pop_back();
  absl::StatusOr<HttpReply> response = Exchange(connection, whole_head, body, deadline);
  // The server may have closed the connection while it was idle.
  if (!response.ok() && was_kept && env_.clock().Now() < deadline) {
    response = Exchange(connection, whole_head, body, deadline);
  }
  if (connection.stream != nullptr) idle_.push_back(std::move(connection));
  return response;
}

absl::StatusOr<HttpReply> HttpClient::Exchange(Connection& connection, std::string_view head,
                                               std::string_view body, Instant deadline) {
  connection.deadline = Within(options_.exchange_max, deadline);
  if (connection.stream == nullptr) {
    if (absl::Status connected = Connect(connection); !connected.ok()) return connected;
  }
  // A server may refuse a request before it has read the body, and its response says why.
  const bool sent = Send(connection, head) && Send(connection, body);
  absl::StatusOr<HttpReply> response = Receive(connection);
  if (!sent && response.ok() && response->status < 300) {
    response = absl::UnavailableError("does not take the request");
  }
  // A late reply would be mistaken for that of the next request.
  // After a server error, another server behind the same address may be healthy.
  if (!sent || !response.ok() || response->status >= 500) connection.stream = nullptr;
  return response;
}

absl::Status HttpClient::LoadCas() {
  absl::StatusOr<std::string> cas =
      persist::ReadWhole(env_.disk(), options_.ca_path, options_.ca_bytes_max);
  if (!cas.ok()) return cas.status();
  if (context_ != nullptr && *cas == cas_) return absl::OkStatus();
  auto context = tls::Context::MakeForHost(origin_.host, options_.ca_path,
                                           std::string(config::Trim(*cas)), env_.entropy());
  if (!context.ok()) return context.status();
  context_ = *std::move(context);
  cas_ = *std::move(cas);
  return absl::OkStatus();
}

absl::Status HttpClient::Connect(Connection& connection) {
  if (const absl::Status loaded = origin_.tls ? LoadCas() : absl::OkStatus(); !loaded.ok()) {
    return absl::FailedPreconditionError(
        fmt::format("cannot be verified ({}): {}", options_.ca_option, MessageOf(loaded)));
  }
  const HttpOrigin& peer = options_.proxy ? *options_.proxy : origin_;
  auto transport =
      env_.network().Connect(AddressText(peer.host, peer.port), StallDeadline(connection));
  if (!transport.ok()) {
    return absl::UnavailableError(
        fmt::format("cannot be reached: {}", MessageOf(transport.status())));
  }
  if (options_.proxy) {
    if (absl::Status s = OpenTunnel(**transport, StallDeadline(connection)); !s.ok()) return s;
  }
  if (!origin_.tls) {
    connection.stream = *std::move(transport);
    return absl::OkStatus();
  }
  connection.context = context_;
  const auto turns = turns_;  // the fibers of a node that ends are unwound in any order
  auto stream =
      std::make_unique<tls::Stream>(env_, *context_, *std::move(transport),
                                    tls::Stream::Side::kMade, tls::Stream::PeerCheck::kRequired);
  if (const absl::Status agreed = stream->Handshake(*turns, StallDeadline(connection));
      !agreed.ok()) {  // H1
    return {absl::IsPermissionDenied(agreed) ? absl::StatusCode::kFailedPrecondition
                                             : absl::StatusCode::kUnavailable,
            fmt::format("fails the TLS handshake: {}", MessageOf(agreed))};
  }
  connection.stream = std::move(stream);
  return absl::OkStatus();
}

// RFC 9110, section 9.3.6. Nothing follows the proxy's reply until the client has spoken.
absl::Status HttpClient::OpenTunnel(env::Stream& proxy, Instant deadline) {
  const std::string request = fmt::format("CONNECT {0} HTTP/1.1\r\nHost: {0}\r\n\r\n",
                                          AddressText(origin_.host, origin_.port));
  HttpReplyReader reader;
  std::string piece(kHttpReplyHeadBytesMax, '\0');
  for (bool goes_on = WriteAll(proxy, request, deadline); goes_on && reader.reply().status == 0;) {
    const env::IoResult read = proxy.Read(piece, deadline);
    goes_on =
        read.ok() && reader.Feed({piece.data(), read.bytes}) == HttpReplyReader::Result::kMore;
  }
  const int status = reader.reply().status;
  if (status / 100 == 2) return absl::OkStatus();
  if (status == 0) {
    return absl::UnavailableError(
        fmt::format("cannot be reached: {} does not reply", options_.proxy_option));
  }
  return {status >= 500 ? absl::StatusCode::kUnavailable : absl::StatusCode::kFailedPrecondition,
          fmt::format("cannot be reached: {} replies {}", options_.proxy_option, status)};
}

Instant HttpClient::Within(std::optional<Duration> limit, Instant deadline) {
  return limit ? std::min(deadline, env_.clock().Now() + *limit) : deadline;
}

Instant HttpClient::StallDeadline(const Connection& connection) {
  return Within(options_.stall_max, connection.deadline);
}

bool HttpClient::Send(Connection& connection, std::string_view bytes) {
  for (size_t at = 0; at < bytes.size(); at += kHttpPieceBytes) {
    if (at > 0) env_.executor().Yield();
    if (!WriteAll(*connection.stream, bytes.substr(at, kHttpPieceBytes), StallDeadline(connection)))
      return false;
  }
  return true;
}

absl::StatusOr<HttpReply> HttpClient::Receive(Connection& connection) {
  using Result = HttpReplyReader::Result;
  HttpReplyReader reader(options_.reply_body_bytes_max);
  std::string piece(kHttpPieceBytes, '\0');
  for (Result result = Result::kMore; result != Result::kDone;) {
    const env::IoResult read = connection.stream->Read(piece, StallDeadline(connection));
    if (read.code == env::IoCode::kEof && reader.EndsAtClose()) break;
    // A read does not look at the deadline while bytes keep coming.
    if (read.code == env::IoCode::kDeadline || env_.clock().Now() >= connection.deadline) {
      return absl::UnavailableError("does not reply in time");
    }
    if (!read.ok()) return absl::UnavailableError("has closed the connection");
    result = reader.Feed({piece.data(), read.bytes});
    if (result == Result::kMalformed) return absl::UnavailableError("does not reply in HTTP/1");
    if (result == Result::kTooLong) return absl::UnavailableError("sends too long a reply");
    if (result == Result::kMore) env_.executor().Yield();
  }
  HttpReply& reply = reader.reply();
  if (reply.closes) connection.stream = nullptr;
  return std::move(reply);
}

}  // namespace norn::net
