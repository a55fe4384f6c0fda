#pragma once
// S3Store: the objects below one prefix of a bucket.
//
// A request is repeated after a lost connection, a 5xx or a 429, with growing random pauses, until `patience` has passed. It is repeated
// at once with new credentials if they were refused, and with the server's time if the clocks differ too much.

#include <map>
#include <string>

#include "engine/base/prng.h"
#include "engine/config/options.h"
#include "net/store/http_client.h"
#include "net/store/object_store.h"
#include "net/store/s3_credentials.h"

namespace norn::net::store {

struct S3Place {
  std::string bucket;
  std::string prefix;  // empty, or with a final slash
};

class S3Store final : public ObjectStore {
 public:
  // Requires CheckCredentialOptions. `endpoint` is without the bucket.
  S3Store(env::Env& env, const config::Options& options, HttpOrigin endpoint, S3Place place,
          Duration patience);

  absl::Status Put(const std::string& name, std::string_view bytes) override;
  absl::StatusOr<std::string> Get(const std::string& name) override;
  absl::Status List(const std::string& directory, std::string_view after, Visit visit) override;
  absl::Status Remove(const std::string& name) override;

 private:
  struct Request {
    std::string_view method;
    std::string key = {};  // empty: it is about the bucket
    std::map<std::string, std::string> query = {};
    std::string_view body = {};
  };

  // Returns the body of a 2xx response.
  absl::StatusOr<std::string> Call(const Request& request);
  // Aborted: a second attempt may succeed at once.
  absl::StatusOr<std::string> Attempt(const Request& request, const std::string& body_sha256);
  absl::StatusCode CodeOfRefusal(const HttpClient::Response& response);
  std::string HashOfBody(std::string_view body);

  env::Env& env_;
  const S3Place place_;
  const std::string region_;
  const bool path_style_;
  const Duration patience_;
  HttpClient client_;
  S3Credentials credentials_;
  Prng pauses_;
  int64_t clock_offset_s_ = 0;  // the server's time minus this machine's
};

}  // namespace norn::net::store
