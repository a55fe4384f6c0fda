#include "net/backup/store/location.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "engine/base/check.h"
#include "engine/base/words.h"
#include "net/backup/store/directory_store.h"
#include "net/backup/store/s3_store.h"
#include "net/backup/store/s3_text.h"

namespace norn::net::store {
namespace {

std::optional<S3Place> ParseS3Url(std::string_view url) {
  url.remove_prefix(std::string_view("s3://").size());
  while (url.ends_with('/')) url.remove_suffix(1);
  const std::string path = std::string(url) + "/";
  // Stores differ in how they list and sign any other name.
  const bool is_plain = UriEncodePath(path) == path && !path.starts_with('/') &&
                        path.find("//") == path.npos && ("/" + path).find("/.") == path.npos;
  if (!is_plain) return std::nullopt;
  const size_t slash = path.find('/');
  return S3Place{.bucket = path.substr(0, slash), .prefix = path.substr(slash + 1)};
}

}  // namespace

absl::Status CheckLocation(std::string_view url, const config::Options& options) {
  const bool is_path =
      !url.empty() && url.find("://") == std::string_view::npos && !WordIs(url.substr(0, 3), "s3:");
  if (is_path) return absl::OkStatus();
  if (!IsS3Url(url) || !ParseS3Url(url)) {
    return absl::InvalidArgumentError(fmt::format(
        "'{}' is neither a directory nor s3://BUCKET/PREFIX of letters, digits and -._~/", url));
  }
  if (!HttpOrigin::Parse(options.s3_endpoint)) {
    return absl::InvalidArgumentError(fmt::format(
        "{} needs s3-endpoint, as https://HOST[:PORT] or http://HOST[:PORT], and not '{}'", url,
        options.s3_endpoint));
  }
  if (UriEncode(options.s3_region) != options.s3_region) {
    return absl::InvalidArgumentError("s3-region is not the name of a region");
  }
  const std::string& method = options.s3_server_side_encryption;
  if (!method.empty() && method != "AES256" && method != "aws:kms" && method != "aws:kms:dsse") {
    return absl::InvalidArgumentError(
        "s3-server-side-encryption takes AES256, aws:kms or aws:kms:dsse");
  }
  if (!options.s3_kms_key.empty() && (method == "AES256" || !IsHeaderWord(options.s3_kms_key))) {
    return absl::InvalidArgumentError(
        "s3-kms-key takes the id or ARN of a key, and not with AES256");
  }
  const std::optional<HttpOrigin> proxy = HttpOrigin::Parse(options.s3_proxy);
  if (!options.s3_proxy.empty() && (!proxy || proxy->tls)) {
    return absl::InvalidArgumentError("s3-proxy takes http://HOST[:PORT]");
  }
  return CheckCredentialOptions(options);
}

std::unique_ptr<ObjectStore> OpenStore(env::Env& env, const std::string& url,
                                       const config::Options& options, Duration patience) {
  if (!IsS3Url(url)) return std::make_unique<DirectoryStore>(env, url);
  const std::optional<S3Place> place = ParseS3Url(url);
  const std::optional<HttpOrigin> endpoint = HttpOrigin::Parse(options.s3_endpoint);
  CHECK(place && endpoint);
  return std::make_unique<S3Store>(env, options, *endpoint, *place, patience);
}

}  // namespace norn::net::store
