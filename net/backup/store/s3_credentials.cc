#include "net/backup/store/s3_credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/config/words.h"
#include "engine/families/json/document.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/file_source.h"
#include "net/backup/store/s3_http.h"
#include "net/backup/store/s3_text.h"
#include "net/wire/utc_time.h"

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

struct ContainerUrl {
  std::optional<HttpOrigin> origin;
  std::string path;
};

ContainerUrl ContainerUrlOf(const config::ArchiveOptions& options) {
  const std::string& url = options.s3_container_url;
  if (url.starts_with('/')) return {HttpOrigin::Parse(options.s3_container_host), url};
  const size_t slash = url.find('/', std::string_view("https://").size());
  return {HttpOrigin::Parse(url.substr(0, slash)), slash == url.npos ? "/" : url.substr(slash)};
}

// Returns "" unless the root is an object with such a string.
std::string JsonMemberText(const json::Document* document, std::string_view name) {
  if (document == nullptr || document->root().kind() != json::Kind::kObject) return "";
  const std::optional<uint32_t> key = document->keys().Find(name);
  const json::Value value = key ? json::FindMember(document->root(), *key) : json::Value();
  return value && value.kind() == json::Kind::kString ? std::string(value.String()) : "";
}

}  // namespace

absl::Status CheckCredentialOptions(const config::Options& options) {
  const bool has_keys = !options.s3_access_key.empty() || !options.s3_secret_key.empty();
  const bool has_token = !options.s3_web_identity_file.empty();
  const bool has_agent = !options.s3_container_url.empty();
  const bool has_instance = !options.s3_metadata_service.empty();
  const bool sources[] = {has_keys, has_token, has_agent, has_instance,
                          !options.s3_credentials_file.empty()};
  if (std::ranges::count(sources, true) != 1) {
    return absl::InvalidArgumentError(
        "S3 needs exactly one of s3-access-key (AWS_ACCESS_KEY_ID), s3-credentials-file, "
        "s3-web-identity-file, s3-container-url and s3-metadata-service");
  }
  if (has_agent && (!ContainerUrlOf(options).origin || !IsHeaderWord(options.s3_container_url))) {
    return absl::InvalidArgumentError(
        "s3-container-url takes http://HOST[:PORT]/PATH. A path alone, as in "
        "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI, needs s3-container-host as http://HOST[:PORT]");
  }
  if (has_instance && !HttpOrigin::Parse(options.s3_metadata_service)) {
    return absl::InvalidArgumentError("s3-metadata-service takes http://HOST[:PORT]");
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

S3Keys ParseCredentialsFile(std::string_view text, std::string_view profile) {
  S3Keys keys;
  bool in_profile = false;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = config::Trim(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.starts_with('[')) in_profile = line == fmt::format("[{}]", profile);
    const size_t equals = line.find('=');
    if (!in_profile || equals == std::string_view::npos) continue;
    const std::string_view name = config::Trim(line.substr(0, equals));
    const std::string_view value = config::Trim(line.substr(equals + 1));
    if (WordIs(name, "aws_access_key_id")) keys.access_key = value;
    if (WordIs(name, "aws_secret_access_key")) keys.secret_key = value;
    if (WordIs(name, "aws_session_token")) keys.session_token = value;
  }
  return keys;
}

S3Credentials::S3Credentials(env::Env& env, const config::Options& options)
    : env_(env), options_(static_cast<const config::ArchiveOptions&>(options)) {
  CHECK(CheckCredentialOptions(options).ok());
  std::optional<HttpOrigin> origin = HttpOrigin::Parse(options.s3_metadata_service);
  std::optional<HttpOrigin> proxy;  // the other two services are local to the machine
  if (!options.s3_container_url.empty()) origin = ContainerUrlOf(options).origin;
  if (!options.s3_web_identity_file.empty()) {
    origin = HttpOrigin::Parse(options.s3_token_service);
    proxy = HttpOrigin::Parse(options.s3_proxy);
  }
  if (origin) service_.emplace(env, *origin, S3HttpOptions(options.s3_ca_cert_file, proxy));
  if (options.s3_access_key.empty()) return;
  keys_ = KeysInOptions(options);
  renew_at_ = Instant::Never();
}

absl::StatusOr<S3Keys> S3Credentials::Get() {
  constexpr Duration kPoll = Duration::Millis(5);
  if (is_fetching_) {
    while (is_fetching_ && !keys_) env_.executor().Park(env_.clock().Now() + kPoll);
  } else if (!keys_ || env_.clock().Now() >= renew_at_) {
    is_fetching_ = true;
    if (keys_ && env_.clock().Now() < expires_at_) {
      absl::Cleanup on_throw = [this] { is_fetching_ = false; };
      SpawnFiber(env_.executor(), [self = shared_from_this()] { self->Renew(); });
      std::move(on_throw).Cancel();
    } else {
      Renew();
    }
  }
  if (keys_) return *keys_;
  return fetch_error_;
}

void S3Credentials::Renew() {
  CHECK(is_fetching_);
  const absl::StatusOr<S3Keys> fresh = Fetch();
  is_fetching_ = false;
  if (fresh.ok()) keys_ = *fresh;
  if (!fresh.ok()) fetch_error_ = fresh.status();
  if (!fresh.ok() || !service_) renew_at_ = env_.clock().Now() + kRenewAgainAfter;
}

bool S3Credentials::Invalidate(const S3Keys& refused) {
  if (renew_at_ == Instant::Never()) return false;
  if (keys_ == refused) keys_.reset();
  return true;
}

absl::StatusOr<S3Keys> S3Credentials::Fetch() {
  if (!options_.s3_credentials_file.empty()) return ReadFile();
  if (!options_.s3_web_identity_file.empty()) return AssumeRole();
  return options_.s3_container_url.empty() ? AskMetadataService() : AskContainerAgent();
}

absl::StatusOr<std::string> S3Credentials::ReadToken(std::string_view option,
                                                     const std::string& path) {
  const auto text = persist::ReadWhole(env_.disk(), path, kCredentialsBytesMax);
  if (text.ok()) return std::string(config::Trim(*text));
  return absl::FailedPreconditionError(fmt::format("{}: {}", option, MessageOf(text.status())));
}

absl::StatusOr<S3Keys> S3Credentials::ReadFile() {
  const auto text = ReadToken("s3-credentials-file", options_.s3_credentials_file);
  if (!text.ok()) return text.status();
  const std::string profile = options_.s3_profile.empty() ? "default" : options_.s3_profile;
  S3Keys keys = ParseCredentialsFile(*text, profile);
  if (AreUsable(keys)) return keys;
  return absl::FailedPreconditionError(
      fmt::format("{} has no aws_access_key_id and aws_secret_access_key under [{}]",
                  options_.s3_credentials_file, profile));
}

absl::StatusOr<S3Keys> S3Credentials::AssumeRole() {
  const auto token = ReadToken("s3-web-identity-file", options_.s3_web_identity_file);
  if (!token.ok()) return token.status();
  const auto response = Ask("POST /", "Content-Type: application/x-www-form-urlencoded\r\n",
                            CanonicalQuery({{"Action", "AssumeRoleWithWebIdentity"},
                                            {"RoleArn", options_.s3_role},
                                            {"RoleSessionName", "norn"},
                                            {"Version", "2011-06-15"},
                                            {"WebIdentityToken", *token}}));
  if (!response.ok()) return response.status();
  const std::string& xml = response->body;
  return Accept(
      {XmlText(xml, "AccessKeyId"), XmlText(xml, "SecretAccessKey"), XmlText(xml, "SessionToken")},
      XmlText(xml, "Expiration"), *response);
}

absl::StatusOr<S3Keys> S3Credentials::AskContainerAgent() {
  absl::StatusOr<std::string> token = options_.s3_container_token;
  if (!options_.s3_container_token_file.empty()) {
    token = ReadToken("s3-container-token-file", options_.s3_container_token_file);
  }
  if (!token.ok()) return token.status();
  if (token->find_first_of("\r\n") != std::string::npos) {
    return absl::FailedPreconditionError("the token for s3-container-url has several lines");
  }
  return AcceptJson(Ask("GET " + ContainerUrlOf(options_).path,
                        token->empty() ? "" : fmt::format("Authorization: {}\r\n", *token)));
}

absl::StatusOr<S3Keys> S3Credentials::AskMetadataService() {
  const auto word_of =
      [this](const absl::StatusOr<HttpReply>& response) -> absl::StatusOr<std::string> {
    if (!response.ok()) return response.status();
    const std::string_view word = config::Trim(response->body);
    if (IsHeaderWord(word)) return std::string(word);
    return ServiceError(absl::StatusCode::kUnavailable, "replies without a token or a role");
  };
  const auto token =
      word_of(Ask("PUT /latest/api/token", "X-aws-ec2-metadata-token-ttl-seconds: 300\r\n"));
  if (!token.ok()) return token.status();
  const std::string header = fmt::format("X-aws-ec2-metadata-token: {}\r\n", *token);
  const std::string roles = "GET /latest/meta-data/iam/security-credentials/";
  const auto role = word_of(Ask(roles, header));
  if (!role.ok()) return role.status();
  return AcceptJson(Ask(roles + *role, header));
}

absl::StatusOr<HttpReply> S3Credentials::Ask(const std::string& request, const std::string& headers,
                                             std::string_view body) {
  CHECK(service_.has_value());
  auto response = service_->Call(fmt::format("{} HTTP/1.1\r\nHost: {}\r\n{}", request,
                                             service_->origin().Authority(), headers),
                                 body);
  if (!response.ok()) return ServiceError(response.status().code(), MessageOf(response.status()));
  if (response->status == 200) return response;
  return ServiceError(IsTransientReply(response->status, response->body)
                          ? absl::StatusCode::kUnavailable
                          : absl::StatusCode::kPermissionDenied,
                      "replies " + DescribeS3Error(response->status, response->body));
}

absl::StatusOr<S3Keys> S3Credentials::AcceptJson(const absl::StatusOr<HttpReply>& response) {
  constexpr size_t kDepthMax = 8;
  if (!response.ok()) return response.status();
  json::ParseResult result{};
  const auto document = json::Document::Of(response->body, kDepthMax, &result);
  const auto text = [&](std::string_view name) { return JsonMemberText(document.get(), name); };
  return Accept({text("AccessKeyId"), text("SecretAccessKey"), text("Token")}, text("Expiration"),
                *response);
}

absl::StatusOr<S3Keys> S3Credentials::Accept(S3Keys keys, std::string_view expiration,
                                             const HttpReply& response) {
  const std::optional<int64_t> expires_ms = ParseIsoTime(expiration);
  if (!AreUsable(keys) || !expires_ms) {
    return ServiceError(absl::StatusCode::kUnavailable, "replies without credentials");
  }
  const int64_t now_ms = ParseHttpDate(response.date).value_or(env_.clock().Wall().unix_s()) * 1000;
  const int64_t life_ms = std::clamp<int64_t>(*expires_ms - now_ms, 2000, kKeysLifeMaxMs);
  renew_at_ = env_.clock().Now() + Duration::Millis(life_ms / 2);
  expires_at_ = env_.clock().Now() + Duration::Millis(life_ms);
  return keys;
}

absl::Status S3Credentials::ServiceError(absl::StatusCode code, std::string_view what) const {
  CHECK(service_.has_value());
  return {code, fmt::format("the token service at {} {}", service_->origin().Authority(), what)};
}

}  // namespace norn::net::store
