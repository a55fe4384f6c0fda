#include "net/store/s3_credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/config/words.h"
#include "engine/persist/file_source.h"
#include "net/store/s3_text.h"
#include "net/store/utc_time.h"

namespace norn::net::store {
namespace {

constexpr uint64_t kCredentialsBytesMax = uint64_t{1} << 20;
constexpr Duration kRenewAgainAfter = Duration::Seconds(10);
constexpr int64_t kKeysLifeMaxMs = int64_t{12} * 3600 * 1000;

bool AreUsable(const S3Keys& keys) {
  return IsHeaderWord(keys.access_key) && !keys.secret_key.empty() &&
         (keys.session_token.empty() || IsHeaderWord(keys.session_token));
}

S3Keys KeysInOptions(const config::Options& options) {
  return {options.s3_access_key, options.s3_secret_key, options.s3_session_token};
}

}  // namespace

absl::Status CheckCredentialOptions(const config::Options& options) {
  const bool has_keys = !options.s3_access_key.empty() || !options.s3_secret_key.empty();
  const bool has_token = !options.s3_web_identity_file.empty();
  if (int{has_keys} + int{has_token} + int{!options.s3_credentials_file.empty()} != 1) {
    return absl::InvalidArgumentError(
        "S3 needs exactly one of s3-access-key (AWS_ACCESS_KEY_ID), s3-credentials-file and "
        "s3-web-identity-file");
  }
  if (has_keys && !AreUsable(KeysInOptions(options))) {
    return absl::InvalidArgumentError(
        "s3-access-key and s3-secret-key go together, without blanks");
  }
  if (has_token && (options.s3_role.empty() || !HttpOrigin::Parse(options.s3_token_service))) {
    return absl::InvalidArgumentError(
        "s3-web-identity-file needs s3-role, and s3-token-service as https://HOST[:PORT]");
  }
  return absl::OkStatus();
}

S3Keys ParseCredentialsFile(std::string_view text) {
  S3Keys keys;
  bool in_default = false;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = config::Trim(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.starts_with('[')) in_default = line == "[default]";
    const size_t equals = line.find('=');
    if (!in_default || equals == std::string_view::npos) continue;
    const std::string_view name = config::Trim(line.substr(0, equals));
    const std::string_view value = config::Trim(line.substr(equals + 1));
    if (WordIs(name, "aws_access_key_id")) keys.access_key = value;
    if (WordIs(name, "aws_secret_access_key")) keys.secret_key = value;
    if (WordIs(name, "aws_session_token")) keys.session_token = value;
  }
  return keys;
}

S3Credentials::S3Credentials(env::Env& env, const config::Options& options)
    : env_(env),
      file_(options.s3_credentials_file),
      token_file_(options.s3_web_identity_file),
      role_(options.s3_role) {
  CHECK(CheckCredentialOptions(options).ok());
  const std::optional<HttpOrigin> origin = HttpOrigin::Parse(options.s3_token_service);
  if (!token_file_.empty() && origin) token_service_.emplace(env, *origin, options.s3_ca_cert_file);
  if (options.s3_access_key.empty()) return;
  keys_ = KeysInOptions(options);
  renew_at_ = Instant::Never();
}

absl::StatusOr<S3Keys> S3Credentials::Get() {
  if (keys_ && env_.clock().Now() < renew_at_) return *keys_;
  renew_at_ = env_.clock().Now() + kRenewAgainAfter;
  absl::StatusOr<S3Keys> fresh = file_.empty() ? AssumeRole() : ReadFile();
  if (fresh.ok()) keys_ = *fresh;
  if (!fresh.ok())
    renew_at_ = env_.clock().Now() + kRenewAgainAfter;  // the call may have taken as long
  if (keys_) return *keys_;
  return fresh;
}

bool S3Credentials::Invalidate() {
  if (renew_at_ == Instant::Never()) return false;
  keys_.reset();
  return true;
}

absl::StatusOr<S3Keys> S3Credentials::ReadFile() {
  const auto text = persist::ReadWhole(env_.disk(), file_, kCredentialsBytesMax);
  if (!text.ok()) {
    return absl::FailedPreconditionError(
        fmt::format("s3-credentials-file: {}", MessageOf(text.status())));
  }
  S3Keys keys = ParseCredentialsFile(*text);
  if (AreUsable(keys)) return keys;
  return absl::FailedPreconditionError(
      fmt::format("{} has no aws_access_key_id and aws_secret_access_key under [default]", file_));
}

absl::StatusOr<S3Keys> S3Credentials::AssumeRole() {
  CHECK(token_service_.has_value());
  const auto token = persist::ReadWhole(env_.disk(), token_file_, kCredentialsBytesMax);
  if (!token.ok()) {
    return absl::FailedPreconditionError(
        fmt::format("s3-web-identity-file: {}", MessageOf(token.status())));
  }
  const std::string host = token_service_->origin().Authority();
  const auto failure = [&host](absl::StatusCode code, std::string_view what) {
    return absl::Status(code, fmt::format("the token service at {} {}", host, what));
  };
  const auto response = token_service_->Call(
      fmt::format("POST / HTTP/1.1\r\nHost: {}\r\nContent-Type: {}\r\n", host,
                  "application/x-www-form-urlencoded"),
      CanonicalQuery({{"Action", "AssumeRoleWithWebIdentity"},
                      {"RoleArn", role_},
                      {"RoleSessionName", "norn"},
                      {"Version", "2011-06-15"},
                      {"WebIdentityToken", std::string(config::Trim(*token))}}));
  if (!response.ok()) return failure(response.status().code(), MessageOf(response.status()));
  if (response->status != 200) {
    return failure(response->status >= 500 ? absl::StatusCode::kUnavailable
                                           : absl::StatusCode::kPermissionDenied,
                   "replies " + DescribeS3Error(response->status, response->body));
  }
  const std::string& xml = response->body;
  S3Keys keys{XmlText(xml, "AccessKeyId"), XmlText(xml, "SecretAccessKey"),
              XmlText(xml, "SessionToken")};
  const std::optional<int64_t> expires_ms = ParseIsoTime(XmlText(xml, "Expiration"));
  if (!AreUsable(keys) || !expires_ms) {
    return failure(absl::StatusCode::kUnavailable, "replies without credentials");
  }
  const int64_t now_ms = response->date_unix_s.value_or(env_.clock().Wall().unix_s()) * 1000;
  const int64_t life_ms = std::clamp<int64_t>(*expires_ms - now_ms, 2000, kKeysLifeMaxMs);
  renew_at_ = env_.clock().Now() + Duration::Millis(life_ms / 2);
  return keys;
}

}  // namespace norn::net::store
