#pragma once
// S3Credentials: the keys with which requests are signed. They come from the options themselves, from a file that is read again, or
// from a token service (AssumeRoleWithWebIdentity) for a token in a file.
//
// No message shows a secret. One call at a time, from fibers of one executor.

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/config/options.h"
#include "engine/env/env.h"
#include "net/store/http_client.h"
#include "net/store/sigv4.h"

namespace norn::net::store {

// InvalidArgument: the options name no source of credentials, several, or an incomplete one.
absl::Status CheckCredentialOptions(const config::Options& options);

// Returns the profile "default" of a file in the format of ~/.aws/credentials.
S3Keys ParseCredentialsFile(std::string_view text);

class S3Credentials {
 public:
  // Requires CheckCredentialOptions.
  S3Credentials(env::Env& env, const config::Options& options);

  // Renews the keys when they are due. If that fails, the last ones serve until the store refuses them. Parks.
  absl::StatusOr<S3Keys> Get();
  // The store has refused the keys. Returns whether Get may find others.
  bool Invalidate();

 private:
  absl::StatusOr<S3Keys> ReadFile();
  absl::StatusOr<S3Keys> AssumeRole();

  env::Env& env_;
  const std::string file_;
  const std::string token_file_;
  const std::string role_;
  std::optional<HttpClient> token_service_;
  std::optional<S3Keys> keys_;
  Instant renew_at_ = Instant::Past();
};

}  // namespace norn::net::store
