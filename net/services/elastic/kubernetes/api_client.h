#pragma once
// Requests to the API server of Kubernetes, as a pod's service account.
//
//   A1  The token goes only to a server whose certificate is of the account's CA and names the address's host.
//   A2  The token is read for each request and the CA for each connection: the kubelet replaces these files.
//   A3  No request is sent before the time that a Retry-After has named.
//
// One call at a time, from fibers of one executor.

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/env/env.h"
#include "net/wire/http_client.h"

namespace norn::net::elastic {

class ApiClient {
 public:
  // `address`: host:port. `account`: the directory with the files token, ca.crt and namespace.
  ApiClient(env::Env& env, std::string address, std::string account);

  // These return the body of a reply with status 200, and park until `deadline` at most. Aborted: 409. PermissionDenied: 403.
  // Unauthenticated: 401. NotFound: 404. ResourceExhausted: 429, or A3. FailedPrecondition: the account's files, or A1.
  // Unavailable: all else. A request may reach the server twice, so a patch must name the version that it changes.
  absl::StatusOr<std::string> Get(std::string_view target, Instant deadline);
  absl::StatusOr<std::string> MergePatch(std::string_view target, std::string_view patch,
                                         Instant deadline);
  // A server-side apply.
  absl::StatusOr<std::string> Apply(std::string_view target, std::string_view object,
                                    Instant deadline);

  // Returns the account's namespace, an IsApiWord. Parks.
  absl::StatusOr<std::string> Namespace();

 private:
  absl::StatusOr<std::string> Call(std::string_view method, std::string_view target,
                                   std::string_view patch_type, std::string_view patch,
                                   Instant deadline);
  absl::StatusOr<std::string> AccountFile(std::string_view name);
  absl::Status Failure(absl::StatusCode code, std::string_view what) const;

  env::Env& env_;
  const std::string address_;
  const std::string account_;
  std::string namespace_;
  HttpClient http_;
  Instant not_before_ = Instant::Past();
};

}  // namespace norn::net::elastic
