#pragma once
// S3Credentials: the keys with which requests are signed. They come from the options themselves, from a file that is read again, from
// a token service (AssumeRoleWithWebIdentity), from the container agent of EKS or ECS, or from an instance's metadata service.
//
// No message shows a secret. Fibers of one executor may call it at once.

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/config/options.h"
#include "engine/env/env.h"
#include "net/backup/store/sigv4.h"
#include "net/wire/http_client.h"

namespace norn::net::store {

// InvalidArgument: the options name no source of credentials, several, or an incomplete one.
absl::Status CheckCredentialOptions(const config::Options& options);

// Returns one profile of a file in the format of ~/.aws/credentials.
S3Keys ParseCredentialsFile(std::string_view text, std::string_view profile = "default");

// Must be owned by a shared_ptr, because a renewal may outlive the caller.
class S3Credentials : public std::enable_shared_from_this<S3Credentials> {
 public:
  // Requires CheckCredentialOptions.
  S3Credentials(env::Env& env, const config::Options& options);

  // Renews the keys when they are due. While the last ones are valid, a service is asked in the background. If the renewal fails, they
  // serve until the store refuses them. Parks.
  absl::StatusOr<S3Keys> Get();
  // The store has refused the keys. Returns whether Get may find others.
  bool Invalidate(const S3Keys& refused);

 private:
  // Requires is_fetching_, and clears it. Parks.
  void Renew();
  absl::StatusOr<S3Keys> Fetch();
  absl::StatusOr<S3Keys> ReadFile();
  absl::StatusOr<S3Keys> AssumeRole();
  absl::StatusOr<S3Keys> AskContainerAgent();
  absl::StatusOr<S3Keys> AskMetadataService();
  absl::StatusOr<std::string> ReadToken(std::string_view option, const std::string& path);
  // `request` is a method and a path. A reply other than 200 is an error.
  absl::StatusOr<HttpReply> Ask(const std::string& request, const std::string& headers,
                                std::string_view body = {});
  absl::StatusOr<S3Keys> AcceptJson(const absl::StatusOr<HttpReply>& response);
  // Schedules the renewal.
  absl::StatusOr<S3Keys> Accept(S3Keys keys, std::string_view expiration,
                                const HttpReply& response);
  absl::Status ServiceError(absl::StatusCode code, std::string_view what) const;

  env::Env& env_;
  const config::ArchiveOptions options_;
  std::optional<HttpClient> service_;
  bool is_fetching_ = false;
  absl::Status fetch_error_ = absl::UnavailableError("the credentials were refused");
  std::optional<S3Keys> keys_;
  Instant renew_at_ = Instant::Past();
  Instant expires_at_ = Instant::Past();  // of keys from a service
};

}  // namespace norn::net::store
