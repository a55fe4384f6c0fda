#include "net/services/elastic/kubernetes/api_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/config/words.h"
#include "engine/persist/file_source.h"
#include "engine/tls/stream.h"
#include "net/services/elastic/kubernetes/api_objects.h"
#include "net/wire/address_text.h"
#include "net/wire/write_all.h"

namespace norn::net::elastic {
namespace {

constexpr uint64_t kAccountFileBytesMax = 1 << 20;
constexpr uint64_t kRetryAfterMaxS = 60;

absl::StatusCode CodeOfHttpStatus(int status) {
  if (status == 401) return absl::StatusCode::kUnauthenticated;
  if (status == 403) return absl::StatusCode::kPermissionDenied;
  if (status == 404) return absl::StatusCode::kNotFound;
  if (status == 409) return absl::StatusCode::kAborted;
  if (status == 429) return absl::StatusCode::kResourceExhausted;
  return absl::StatusCode::kUnavailable;
}

bool FitsIntoHeader(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

}  // namespace

ApiClient::ApiClient(env::Env& env, std::string address, std::string account)
    : env_(env),
      address_(std::move(address)),
      account_(std::move(account)),
      turns_(env.executor()) {}

absl::StatusOr<std::string> ApiClient::Get(std::string_view target, Instant deadline) {
  return Call("GET", target, "", "", deadline);
}

absl::StatusOr<std::string> ApiClient::MergePatch(std::string_view target, std::string_view patch,
                                                  Instant deadline) {
  return Call("PATCH", target, "application/merge-patch+json", patch, deadline);
}

absl::StatusOr<std::string> ApiClient::Apply(std::string_view target, std::string_view object,
                                             Instant deadline) {
  return Call("PATCH", target, "application/apply-patch+yaml", object, deadline);
}

absl::StatusOr<std::string> ApiClient::Namespace() {
  if (!namespace_.empty()) return namespace_;
  absl::StatusOr<std::string> name = AccountFile("namespace");
  if (!name.ok()) return name;
  if (!IsApiWord(*name)) return absl::FailedPreconditionError(account_ + "/namespace has no name");
  return namespace_ = *name;
}

absl::StatusOr<std::string> ApiClient::Call(std::string_view method, std::string_view target,
                                            std::string_view patch_type, std::string_view patch,
                                            Instant deadline) {
  CHECK(FitsIntoHeader(target));
  if (env_.clock().Now() < not_before_) {  // A3
    return Failure(absl::StatusCode::kResourceExhausted, "has asked for a pause");
  }
  absl::StatusOr<std::string> token = AccountFile("token");
  if (!token.ok()) return token;
  if (!FitsIntoHeader(*token))
    return absl::FailedPreconditionError(account_ + "/token has no token");
  std::string request = fmt::format(
      "{} {} HTTP/1.1\r\nHost: {}\r\nUser-Agent: norn/{}\r\nAccept: application/json\r\n"
      "Authorization: Bearer {}\r\n",
      method, target, address_, kVersion, *token);
  if (!patch.empty()) {
    request += fmt::format("Content-Type: {}\r\nContent-Length: {}\r\n", patch_type, patch.size());
  }
  request += fmt::format("\r\n{}", patch);

  const bool was_kept = stream_ != nullptr;
  absl::StatusOr<HttpReply> reply = Exchange(request, deadline);
  // The server, or a proxy before it, may have closed the connection while it was idle.
  if (!reply.ok() && was_kept && env_.clock().Now() < deadline) reply = Exchange(request, deadline);
  if (!reply.ok()) return reply.status();
  if (reply->status == 200) return std::move(reply->body);
  if (reply->status == 429 || reply->retry_after_s) {
    const uint64_t seconds = std::min(reply->retry_after_s.value_or(1), kRetryAfterMaxS);
    not_before_ = env_.clock().Now() + Duration::Seconds(static_cast<int64_t>(seconds));
  }
  // Another server behind the same address may be healthy.
  if (reply->status >= 500) stream_ = nullptr;
  return Failure(CodeOfHttpStatus(reply->status),
                 fmt::format("replies {}: {}", reply->status, ApiMessage(reply->body)));
}

absl::StatusOr<HttpReply> ApiClient::Exchange(std::string_view request, Instant deadline) {
  if (stream_ == nullptr) {
    if (absl::Status connected = Connect(deadline); !connected.ok()) return connected;
  }
  absl::StatusOr<HttpReply> reply =
      WriteAll(*stream_, request, deadline)
          ? ReadReply(deadline)
          : Failure(absl::StatusCode::kUnavailable, "does not take the request");
  // A reply that came late would be mistaken for that of the next request.
  if (!reply.ok() || reply->closes) stream_ = nullptr;
  return reply;
}

absl::Status ApiClient::Connect(Instant deadline) {
  const absl::StatusOr<std::string> ca = AccountFile("ca.crt");
  if (!ca.ok()) return ca.status();
  const auto context =
      tls::Context::MakeForHost(HostOfAddress(address_), account_ + "/ca.crt", *ca, env_.entropy());
  if (!context.ok()) return absl::FailedPreconditionError(context.status().message());
  auto transport = env_.network().Connect(address_, deadline);
  if (!transport.ok()) {
    return Failure(absl::StatusCode::kUnavailable,
                   fmt::format("cannot be reached: {}", MessageOf(transport.status())));
  }
  auto stream =
      std::make_unique<tls::Stream>(env_, **context, *std::move(transport),
                                    tls::Stream::Side::kMade, tls::Stream::PeerCheck::kRequired);
  if (const absl::Status agreed = stream->Handshake(turns_, deadline); !agreed.ok()) {  // A1
    return Failure(absl::IsPermissionDenied(agreed) ? absl::StatusCode::kFailedPrecondition
                                                    : absl::StatusCode::kUnavailable,
                   fmt::format("fails the TLS handshake: {}", MessageOf(agreed)));
  }
  stream_ = std::move(stream);
  return absl::OkStatus();
}

absl::StatusOr<HttpReply> ApiClient::ReadReply(Instant deadline) {
  using Result = HttpReplyReader::Result;
  constexpr absl::StatusCode kCode = absl::StatusCode::kUnavailable;
  HttpReplyReader reader;
  char bytes[4096];
  // A read does not look at the deadline while bytes keep coming.
  while (env_.clock().Now() < deadline) {
    const env::IoResult read = stream_->Read(bytes, deadline);
    if (read.code == env::IoCode::kDeadline) break;
    if (read.code == env::IoCode::kEof && reader.EndsAtClose()) return std::move(reader.reply());
    if (!read.ok()) return Failure(kCode, "has closed the connection");
    const Result result = reader.Feed({bytes, read.bytes});
    if (result == Result::kDone) return std::move(reader.reply());
    if (result == Result::kMalformed) return Failure(kCode, "does not reply in HTTP/1");
    if (result == Result::kTooLong) return Failure(kCode, "sends a reply that is too long");
    env_.executor().Yield();
  }
  return Failure(kCode, "does not reply in time");
}

absl::StatusOr<std::string> ApiClient::AccountFile(std::string_view name) {
  const absl::StatusOr<std::string> text =
      persist::ReadWhole(env_.disk(), fmt::format("{}/{}", account_, name), kAccountFileBytesMax);
  if (text.ok()) return std::string(config::Trim(*text));
  return absl::FailedPreconditionError(
      fmt::format("cannot read the pod's service account (elastic-kubernetes-account): {}",
                  MessageOf(text.status())));
}

absl::Status ApiClient::Failure(absl::StatusCode code, std::string_view what) const {
  return absl::Status(code, fmt::format("the API server at {} {}", address_, what));
}

}  // namespace norn::net::elastic
