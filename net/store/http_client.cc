#include "net/store/http_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/persist/file_source.h"
#include "engine/tls/stream.h"
#include "net/store/utc_time.h"
#include "net/wire/address_text.h"
#include "net/wire/write_all.h"

namespace norn::net::store {
namespace {

// An exchange ends when one piece has taken kHttpStallMax, or all of them kHttpExchangeMax.
constexpr Duration kHttpStallMax = Duration::Seconds(10);
constexpr Duration kHttpExchangeMax = Duration::Seconds(600);
constexpr size_t kHttpPieceBytes = size_t{64} * 1024;
constexpr size_t kObjectBytesMax = size_t{2} << 30;
constexpr uint64_t kCaFileBytesMax = uint64_t{16} << 20;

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

HttpClient::HttpClient(env::Env& env, HttpOrigin origin, std::string ca_path)
    : env_(env), origin_(std::move(origin)), ca_path_(std::move(ca_path)), turns_(env.executor()) {}

absl::StatusOr<HttpClient::Response> HttpClient::Call(std::string_view head,
                                                      std::string_view body) {
  const bool has_length = !body.empty() || head.starts_with("PUT ");
  const std::string whole_head =
      fmt::format("{}User-Agent: norn/{}\r\n{}\r\n", head, kVersion,
                  has_length ? fmt::format("Content-Length: {}\r\n", body.size()) : "");
  const bool was_kept = stream_ != nullptr;
  absl::StatusOr<Response> response = Exchange(whole_head, body);
  // The server may have closed the connection while it was idle.
  return !response.ok() && was_kept ? Exchange(whole_head, body) : response;
}

absl::StatusOr<HttpClient::Response> HttpClient::Exchange(std::string_view head,
                                                          std::string_view body) {
  deadline_ = env_.clock().Now() + kHttpExchangeMax;
  if (stream_ == nullptr) {
    if (absl::Status connected = Connect(); !connected.ok()) return connected;
  }
  // A server may refuse a request before it has read the body, and its response says why.
  const bool sent = Send(head) && Send(body);
  absl::StatusOr<Response> response = Receive();
  if (!sent && response.ok() && response->status < 300) {
    response = absl::UnavailableError("does not take the request");
  }
  // After a server error, another server behind the same address may be healthy.
  if (!sent || !response.ok() || response->status >= 500) stream_ = nullptr;
  return response;
}

absl::Status HttpClient::LoadCas() {
  absl::StatusOr<std::string> cas = persist::ReadWhole(env_.disk(), ca_path_, kCaFileBytesMax);
  if (!cas.ok()) return cas.status();
  if (context_ != nullptr && *cas == cas_) return absl::OkStatus();
  auto context = tls::Context::MakeForHost(origin_.host, ca_path_, *cas, env_.entropy());
  if (!context.ok()) return context.status();
  context_ = *std::move(context);
  cas_ = *std::move(cas);
  return absl::OkStatus();
}

absl::Status HttpClient::Connect() {
  if (const absl::Status loaded = origin_.tls ? LoadCas() : absl::OkStatus(); !loaded.ok()) {
    return absl::FailedPreconditionError(
        fmt::format("cannot be verified (s3-ca-cert-file): {}", MessageOf(loaded)));
  }
  auto transport = env_.network().Connect(AddressText(origin_.host, origin_.port), StallDeadline());
  if (!transport.ok()) {
    return absl::UnavailableError(
        fmt::format("cannot be reached: {}", MessageOf(transport.status())));
  }
  if (!origin_.tls) {
    stream_ = *std::move(transport);
    return absl::OkStatus();
  }
  auto stream =
      std::make_unique<tls::Stream>(env_, *context_, *std::move(transport),
                                    tls::Stream::Side::kMade, tls::Stream::PeerCheck::kRequired);
  if (const absl::Status agreed = stream->Handshake(turns_, StallDeadline()); !agreed.ok()) {  // H1
    return {absl::IsPermissionDenied(agreed) ? absl::StatusCode::kFailedPrecondition
                                             : absl::StatusCode::kUnavailable,
            fmt::format("fails the TLS handshake: {}", MessageOf(agreed))};
  }
  stream_ = std::move(stream);
  return absl::OkStatus();
}

Instant HttpClient::StallDeadline() {
  return std::min(deadline_, env_.clock().Now() + kHttpStallMax);
}

bool HttpClient::Send(std::string_view bytes) {
  for (size_t at = 0; at < bytes.size(); at += kHttpPieceBytes) {
    if (at > 0) env_.executor().Yield();
    if (!WriteAll(*stream_, bytes.substr(at, kHttpPieceBytes), StallDeadline())) return false;
  }
  return true;
}

absl::StatusOr<HttpClient::Response> HttpClient::Receive() {
  using Result = HttpReplyReader::Result;
  HttpReplyReader reader(kObjectBytesMax);
  std::string piece(kHttpPieceBytes, '\0');
  for (Result result = Result::kMore; result != Result::kDone;) {
    const env::IoResult read = stream_->Read(piece, StallDeadline());
    if (read.code == env::IoCode::kEof && reader.EndsAtClose()) break;
    if (read.code == env::IoCode::kDeadline || env_.clock().Now() >= deadline_) {
      return absl::UnavailableError("does not reply in time");
    }
    if (!read.ok()) return absl::UnavailableError("has closed the connection");
    result = reader.Feed({piece.data(), read.bytes});
    if (result == Result::kMalformed) return absl::UnavailableError("does not reply in HTTP/1");
    if (result == Result::kTooLong) return absl::UnavailableError("sends too long a reply");
    if (result == Result::kMore) env_.executor().Yield();
  }
  HttpReply& reply = reader.reply();
  if (reply.closes) stream_ = nullptr;
  return Response{reply.status, ParseHttpDate(reader.date()), std::move(reply.body)};
}

}  // namespace norn::net::store
