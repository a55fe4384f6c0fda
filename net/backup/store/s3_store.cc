#include "net/backup/store/s3_store.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/hex.h"
#include "engine/base/sha256.h"
#include "engine/base/status.h"
#include "engine/fiber/fan_out.h"
#include "engine/tls/md5.h"
#include "net/backup/store/s3_http.h"
#include "net/backup/store/s3_text.h"
#include "net/wire/utc_time.h"

namespace norn::net::store {
namespace {

constexpr Duration kS3PauseMin = Duration::Millis(20);
constexpr Duration kS3PauseMax = Duration::Seconds(2);
constexpr size_t kHashedAtOnceBytes = size_t{128} * 1024;
// One for the clock, and one for the credentials.
constexpr int kCorrectionsMax = 2;

HttpOrigin OriginOfBucket(HttpOrigin endpoint, const std::string& bucket, bool path_style) {
  if (!path_style) endpoint.host = bucket + "." + endpoint.host;
  return endpoint;
}

std::map<std::string, std::string> EncryptionHeaders(const config::Options& options) {
  const std::string& method = options.s3_server_side_encryption;
  if (method.empty() && options.s3_kms_key.empty()) return {};
  std::map<std::string, std::string> headers;
  headers["x-amz-server-side-encryption"] = method.empty() ? "aws:kms" : method;
  if (!options.s3_kms_key.empty()) {
    headers["x-amz-server-side-encryption-aws-kms-key-id"] = options.s3_kms_key;
  }
  return headers;
}

}  // namespace

S3Store::S3Store(env::Env& env, const config::Options& options, HttpOrigin endpoint, S3Place place,
                 Duration patience)
    : env_(env),
      place_(std::move(place)),
      region_(options.s3_region.empty() ? "us-east-1" : options.s3_region),
      path_style_(options.s3_path_style),
      patience_(patience),
      connections_(static_cast<size_t>(std::max<int64_t>(options.s3_connections, 1))),
      encryption_headers_(EncryptionHeaders(options)),
      client_(env, OriginOfBucket(std::move(endpoint), place_.bucket, path_style_),
              S3HttpOptions(options.s3_ca_cert_file, HttpOrigin::Parse(options.s3_proxy))),
      credentials_(std::make_shared<S3Credentials>(env, options)),
      pauses_(env.entropy().Next()) {}

absl::Status S3Store::Put(const std::string& name, std::string_view bytes) {
  Request request{
      .method = "PUT", .key = place_.prefix + name, .body = bytes, .headers = encryption_headers_};
  // Object Lock requires a checksum, and some stores refuse the newer kinds.
  WorkPace pace(kHashedAtOnceBytes, [this] { env_.executor().Yield(); });
  if (const std::optional<std::string> md5 = tls::Md5(bytes, pace)) {
    request.headers["content-md5"] = absl::Base64Escape(*md5);
  } else {
    request.headers["x-amz-checksum-sha256"] =
        absl::Base64Escape(DecodeHexDigits(HashOfBody(bytes)));
  }
  return Call(request).status();
}

absl::StatusOr<std::string> S3Store::Peek(const std::string& name, size_t bytes) {
  CHECK(bytes > 0);
  absl::StatusOr<std::string> head =
      Call({.method = "GET",
            .key = place_.prefix + name,
            .headers = {{"range", fmt::format("bytes=0-{}", bytes - 1)}}});
  if (absl::IsOutOfRange(head.status())) return std::string();
  if (head.ok() && head->size() > bytes) head->resize(bytes);
  return head;
}

absl::Status S3Store::ForEach(size_t count, Work work) {
  const size_t fibers = std::min(count, spare_fibers_ + 1);
  if (fibers <= 1) return ObjectStore::ForEach(count, work);
  spare_fibers_ -= fibers - 1;
  absl::Status status;
  size_t next = 0;
  size_t running = fibers;
  const auto run = [&](size_t) {
    while (next < count && status.ok()) {
      const absl::Status done = work(next++);
      status.Update(done);
    }
    if (--running > 0) ++spare_fibers_;
  };
  FanOut(env_.executor(), fibers, run, fibers);
  return status;
}

absl::StatusOr<std::string> S3Store::Get(const std::string& name) {
  return Call({.method = "GET", .key = place_.prefix + name});
}

absl::Status S3Store::Remove(const std::string& name) {
  const absl::Status status = Call({.method = "DELETE", .key = place_.prefix + name}).status();
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::Status S3Store::List(const std::string& directory, std::string_view after, Visit visit) {
  const std::string prefix = place_.prefix + directory + "/";
  Request request{.method = "GET", .query = {{"list-type", "2"}, {"prefix", prefix}}};
  if (!after.empty()) request.query["start-after"] = prefix + std::string(after);
  std::string last(after);
  for (;;) {
    const absl::StatusOr<std::string> page = Call(request);
    if (!page.ok()) return page.status();
    const auto malformed = [&](std::string_view how) {
      return absl::FailedPreconditionError(
          fmt::format("s3://{}/{}: the store's listing is {}", place_.bucket, prefix, how));
    };
    for (const std::string& key : XmlTexts(*page, "Key")) {
      if (key == prefix) continue;  // consoles create such objects to show a directory
      if (!key.starts_with(prefix) || key.compare(prefix.size(), key.npos, last) <= 0) {
        return malformed("not in ascending order");
      }
      last = key.substr(prefix.size());
      if (!visit(last)) return absl::OkStatus();
    }
    if (XmlText(*page, "IsTruncated") != "true") return absl::OkStatus();
    const std::string token = XmlText(*page, "NextContinuationToken");
    std::string& sent = request.query["continuation-token"];
    if (token.empty() || token == sent) return malformed("cut off");
    sent = token;
    request.query.erase("start-after");  // some stores refuse both
  }
}

std::string S3Store::HashOfBody(std::string_view body) {
  Sha256 hash;
  for (size_t at = 0; at < body.size(); at += kHashedAtOnceBytes) {
    if (at > 0) env_.executor().Yield();
    hash.Add(body.substr(at, kHashedAtOnceBytes));
  }
  return hash.FinishHex();
}

absl::StatusOr<std::string> S3Store::Call(const Request& request) {
  const std::string body_sha256 = HashOfBody(request.body);
  const Instant give_up_at = env_.clock().Now() + patience_;
  int corrections = 0;
  for (Duration pause = kS3PauseMin;; pause = std::min(pause * 2, kS3PauseMax)) {
    absl::StatusOr<std::string> body = Attempt(request, body_sha256);
    if (body.ok()) return body;
    const bool is_corrected = absl::IsAborted(body.status());
    if (is_corrected && ++corrections <= kCorrectionsMax) continue;
    const Instant again_at =
        env_.clock().Now() + Duration::Nanos(pauses_.Between(pause.ns / 2, pause.ns));
    if (!absl::IsUnavailable(body.status()) || again_at > give_up_at) {
      return absl::Status(
          is_corrected ? absl::StatusCode::kPermissionDenied : body.status().code(),
          fmt::format("{} s3://{}/{}: {}", request.method, place_.bucket,
                      request.key.empty() ? place_.prefix : request.key, MessageOf(body.status())));
    }
    corrections = 0;
    while (env_.clock().Now() < again_at) env_.executor().Park(again_at);
  }
}

absl::StatusOr<std::string> S3Store::Attempt(const Request& request,
                                             const std::string& body_sha256) {
  const absl::StatusOr<S3Keys> keys = credentials_->Get();
  if (!keys.ok()) return keys.status();
  std::string path = path_style_ ? "/" + place_.bucket : "";
  if (!request.key.empty() || path.empty()) path += "/" + UriEncodePath(request.key);
  const std::string query = CanonicalQuery(request.query);
  const std::string host = client_.origin().Authority();
  const std::string headers =
      SignedHeaders({.method = request.method,
                     .host = host,
                     .path = path,
                     .query = query,
                     .body_sha256 = body_sha256,
                     .region = region_,
                     .unix_s = env_.clock().Wall().unix_s() + clock_offset_s_,
                     .more_headers = request.headers},
                    *keys);
  auto response = client_.Call(fmt::format("{} {}{}{} HTTP/1.1\r\n{}", request.method, path,
                                           query.empty() ? "" : "?", query, headers),
                               request.body);
  if (!response.ok()) {
    return absl::Status(response.status().code(),
                        fmt::format("{} {}", host, MessageOf(response.status())));
  }
  if (response->status < 300) {
    // A store may fail after it has sent the status. A listing that is taken for complete in error would make retention remove too much.
    const std::string& body = response->body;
    const bool has_failed = request.key.empty()
                                ? body.find("</ListBucketResult>") == body.npos
                                : request.method != "GET" && body.find("<Error") != body.npos;
    if (!has_failed) return std::move(response->body);
    return absl::UnavailableError(fmt::format("{} replies {}, without a result", host,
                                              DescribeS3Error(response->status, body)));
  }
  return absl::Status(
      CodeOfRefusal(*response, *keys),
      fmt::format("{} replies {}", host, DescribeS3Error(response->status, response->body)));
}

absl::StatusCode S3Store::CodeOfRefusal(const HttpReply& response, const S3Keys& keys) {
  const int status = response.status;
  const std::string code = XmlText(response.body, "Code");
  if (IsTransientReply(status, response.body)) return absl::StatusCode::kUnavailable;
  if (code == "InvalidObjectState") return absl::StatusCode::kDataLoss;  // it is in cold storage
  if (status == 416) return absl::StatusCode::kOutOfRange;
  const std::optional<int64_t> date_unix_s = ParseHttpDate(response.date);
  if (code == "RequestTimeTooSkewed" && date_unix_s) {
    clock_offset_s_ = *date_unix_s - env_.clock().Wall().unix_s();
    return absl::StatusCode::kAborted;
  }
  if (status == 401 || status == 403 || code == "ExpiredToken" || code == "InvalidToken") {
    return credentials_->Invalidate(keys) ? absl::StatusCode::kAborted
                                          : absl::StatusCode::kPermissionDenied;
  }
  return code == "NoSuchKey" ? absl::StatusCode::kNotFound : absl::StatusCode::kFailedPrecondition;
}

}  // namespace norn::net::store
