#include "net/services/elastic/kubernetes/api_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/config/words.h"
#include "engine/persist/file_source.h"
#include "net/services/elastic/kubernetes/api_objects.h"
#include "net/wire/address_text.h"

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

HttpOrigin OriginOfApiServer(std::string_view address) {
  const std::optional<int64_t> port = ParseInt64(address.substr(address.rfind(':') + 1));
  CHECK(port.has_value());
  return {.tls = true, .host = HostOfAddress(address), .port = *port};  // A1
}

}  // namespace

ApiClient::ApiClient(env::Env& env, std::string address, std::string account)
    : env_(env),
      address_(std::move(address)),
      account_(std::move(account)),
      http_(env, OriginOfApiServer(address_),
            {.ca_path = account_ + "/ca.crt",
             .ca_option = "elastic-kubernetes-account",
             .ca_bytes_max = kAccountFileBytesMax}) {}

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
  std::string head = fmt::format(
      "{} {} HTTP/1.1\r\nHost: {}\r\nAccept: application/json\r\nAuthorization: Bearer {}\r\n",
      method, target, address_, *token);
  if (!patch.empty()) head += fmt::format("Content-Type: {}\r\n", patch_type);

  absl::StatusOr<HttpReply> reply = http_.Call(head, patch, deadline);
  if (!reply.ok()) return Failure(reply.status().code(), MessageOf(reply.status()));
  if (reply->status == 200) return std::move(reply->body);
  if (reply->status == 429 || reply->retry_after_s) {
    const uint64_t seconds = std::min(reply->retry_after_s.value_or(1), kRetryAfterMaxS);
    not_before_ = env_.clock().Now() + Duration::Seconds(static_cast<int64_t>(seconds));
  }
  return Failure(CodeOfHttpStatus(reply->status),
                 fmt::format("replies {}: {}", reply->status, ApiMessage(reply->body)));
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
