#include "scenarios/testbed/workloads/archive/simulated_s3.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/base/sha256.h"
#include "engine/fiber/spawn.h"
#include "net/backup/store/sigv4.h"
#include "net/wire/utc_time.h"
#include "net/wire/write_all.h"

namespace norn::scenarios::workloads {
namespace {

constexpr std::string_view kBucketPath = "/bucket";
constexpr Duration kS3KeysLife = Duration::Seconds(4);

std::string S3ErrorBody(std::string_view code) {
  return fmt::format("<Error><Code>{}</Code><Message>simulated</Message></Error>", code);
}

void PauseS3(env::Env& env, Duration span) {
  const Instant until = env.clock().Now() + span;
  while (env.clock().Now() < until) env.executor().Park(until);
}

// Returns false if the connection has ended.
bool ReadMoreOfRequest(env::Stream& stream, std::string* input) {
  char piece[4096];
  const env::IoResult read = stream.Read(piece, Instant::Never());
  input->append(piece, read.bytes);
  return read.ok();
}

// Returns the Unix seconds of "20261229T140310Z".
int64_t SecondsOfAmzDate(std::string_view t) {
  if (t.size() != 16) return 0;
  return net::ParseIsoTime(fmt::format("{}-{}-{}:{}:{}", t.substr(0, 4), t.substr(4, 2),
                                       t.substr(6, 5), t.substr(11, 2), t.substr(13)))
             .value_or(0) /
         1000;
}

}  // namespace

SimulatedS3::SimulatedS3(Prng prng) : prng_(prng), page_keys_(size_t{3} << (3 * prng_.Below(4))) {}

void SimulatedS3::Serve(env::Env& env) {
  const auto listener = env.network().Listen("0.0.0.0:9000", {});
  CHECK(listener.ok());
  for (;;) {
    auto stream = (*listener)->Accept();
    if (!stream.ok()) return;
    SpawnFiber(env.executor(), [self = shared_from_this(), &env, stream = *std::move(stream)] {
      self->ServeConnection(env, *stream);
    });
  }
}

void SimulatedS3::ServeConnection(env::Env& env, env::Stream& stream) {
  constexpr std::string_view kHeadEnd = "\r\n\r\n";
  for (std::string input;;) {
    while (input.find(kHeadEnd) == std::string::npos) {
      if (!ReadMoreOfRequest(stream, &input)) return;
    }
    const std::string head = input.substr(0, input.find(kHeadEnd));
    input.erase(0, head.size() + kHeadEnd.size());
    const std::optional<net::HttpRequest> request = net::HttpRequest::Parse(head);
    if (!request) return;
    const size_t length = ParseUint64(request->Header("content-length")).value_or(0);
    while (input.size() < length) {
      if (!ReadMoreOfRequest(stream, &input)) return;
    }
    if (!Exchange(env, stream, *request, input.substr(0, length))) return;
    input.erase(0, length);
  }
}

bool SimulatedS3::Exchange(env::Env& env, env::Stream& stream, const net::HttpRequest& request,
                           std::string body) {
  if (Happens(1000)) down_until_ = env.clock().Now() + Duration::Millis(prng_.Between(100, 1500));
  if (Happens(4)) PauseS3(env, Duration::Micros(prng_.Between(0, 5000)));
  if (Happens(100)) PauseS3(env, Duration::Millis(prng_.Between(0, 300)));
  if (Happens(50)) return false;
  const bool refuses = Happens(30) || (troubled_ && env.clock().Now() < down_until_);
  const Reply reply =
      refuses ? Reply{503, S3ErrorBody("SlowDown")} : Answer(env, request, std::move(body));
  std::string bytes = fmt::format("HTTP/1.1 {} X\r\nContent-Length: {}\r\n\r\n{}", reply.status,
                                  reply.body.size(), reply.body);
  const bool is_cut = Happens(30);  // the request has had its effect
  if (is_cut) bytes.resize(prng_.Below(bytes.size()));
  return net::WriteAll(stream, bytes, Instant::Never()) && !is_cut;
}

SimulatedS3::Reply SimulatedS3::Answer(env::Env& env, const net::HttpRequest& request,
                                       std::string body) {
  if (request.method == "POST") return IssueKeys(env, body);
  if (Reply refusal = Authenticate(env, request, body); refusal.status != 200) return refusal;
  if (!request.path.starts_with(kBucketPath)) return {404, S3ErrorBody("NoSuchBucket")};
  if (request.path == kBucketPath) return List(request);
  const std::string key(request.path.substr(kBucketPath.size() + 1));
  if (request.method == "PUT") {
    if (request.Header("content-md5").empty())
      return {400, S3ErrorBody("InvalidRequest")};  // Object Lock
    objects_[key] = std::make_shared<const std::string>(std::move(body));
    return {};
  }
  if (request.method == "DELETE") {
    objects_.erase(key);
    return {204};
  }
  const auto found = objects_.find(key);
  if (found == objects_.end()) return {404, S3ErrorBody("NoSuchKey")};
  return {200, *found->second};
}

// Some keys end sooner than the reply says, as when a role is changed.
SimulatedS3::Reply SimulatedS3::IssueKeys(env::Env& env, std::string_view form) {
  if (!form.starts_with("Action=AssumeRoleWithWebIdentity&") || form.ends_with("Token=")) {
    return {400, S3ErrorBody("InvalidIdentityToken")};
  }
  const std::string key = fmt::format("key{}", key_expiries_.size());
  key_expiries_[key] = env.clock().Now() + (Happens(3) ? kS3KeysLife / 8 : kS3KeysLife);
  return {200, fmt::format("<Credentials><AccessKeyId>{0}</AccessKeyId><SecretAccessKey>{1}"
                           "</SecretAccessKey><SessionToken>{0}</SessionToken><Expiration>{2}"
                           "</Expiration></Credentials>",
                           key, kS3Secret,
                           net::IsoTime(env.clock().Wall().unix_ms() + kS3KeysLife.millis()))};
}

SimulatedS3::Reply SimulatedS3::Authenticate(env::Env& env, const net::HttpRequest& request,
                                             std::string_view body) {
  const std::string token(request.Header("x-amz-security-token"));
  const std::string body_sha256 = Sha256Hex(body);
  std::map<std::string, std::string> more_headers;
  for (const char* name : {"content-md5", "range"}) {
    if (!request.Header(name).empty()) more_headers[name] = request.Header(name);
  }
  const std::string expected = net::store::SignedHeaders(
      {.method = request.method,
       .host = request.Header("host"),
       .path = request.path,
       .query = request.query,
       .body_sha256 = body_sha256,
       .region = "us-east-1",
       .unix_s = SecondsOfAmzDate(request.Header("x-amz-date")),
       .more_headers = more_headers},
      {token.empty() ? std::string(kS3OperatorKey) : token, std::string(kS3Secret), token});
  if (request.Header("authorization") != net::HttpHeader(expected, "authorization")) {
    return {403, S3ErrorBody("SignatureDoesNotMatch")};
  }
  const auto expiry = key_expiries_.find(token);
  if (token.empty() || (expiry != key_expiries_.end() && env.clock().Now() < expiry->second)) {
    return {};
  }
  return {400, S3ErrorBody("ExpiredToken")};
}

SimulatedS3::Reply SimulatedS3::List(const net::HttpRequest& request) const {
  const std::string prefix = request.Parameter("prefix");
  const std::string after =
      std::max({prefix, request.Parameter("start-after"), request.Parameter("continuation-token")});
  std::string contents;
  std::string last;
  auto at = objects_.upper_bound(after);
  const auto has_more = [&] { return at != objects_.end() && at->first.starts_with(prefix); };
  for (size_t left = page_keys_; left > 0 && has_more(); --left, ++at) {
    last = at->first;
    contents += fmt::format("<Contents><Key>{}</Key></Contents>", last);
  }
  return {200, fmt::format("<ListBucketResult>{}<IsTruncated>{}</IsTruncated>"
                           "<NextContinuationToken>{}</NextContinuationToken></ListBucketResult>",
                           contents, has_more(), last)};
}

}  // namespace norn::scenarios::workloads
