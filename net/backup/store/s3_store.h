#pragma once
// S3Store: the objects below one prefix of a bucket.
//
// A request is repeated after a lost connection or a transient error, with growing random pauses, until `patience` has passed. It is repeated
// at once with new credentials if they were refused, and with the server's time if the clocks differ too much.

#include <map>
#include <memory>
#include <string>

#include "engine/base/prng.h"
#include "engine/config/options.h"
#include "net/backup/store/object_store.h"
#include "net/backup/store/s3_credentials.h"
#include "net/wire/http_client.h"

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
  absl::StatusOr<std::string> Peek(const std::string& name, size_t bytes) override;
  size_t parallelism() const override { return connections_; }
  absl::Status ForEach(size_t count, Work work) override;
  void CloseSpareConnections() override { client_.CloseSpare(); }

 private:
  struct Request {
    std::string_view method;
    std::string key = {};  // empty: it is about the bucket
    std::map<std::string, std::string> query = {};
    std::string_view body = {};
    std::map<std::string, std::string> headers = {};
  };

  // Returns the body of a 2xx response.
  absl::StatusOr<std::string> Call(const Request& request);
  // Aborted: a second attempt may succeed at once.
  absl::StatusOr<std::string> Attempt(const Request& request, const std::string& body_sha256);
  absl::StatusCode CodeOfRefusal(const HttpReply& response, const S3Keys& keys);
  std::string HashOfBody(std::string_view body);

  env::Env& env_;
  const S3Place place_;
  const std::string region_;
  const bool path_style_;
  const Duration patience_;
  const size_t connections_;
  const std::map<std::string, std::string> encryption_headers_;
  size_t spare_fibers_ = connections_ - 1;  // nested calls of ForEach share them
  HttpClient client_;
  const std::shared_ptr<S3Credentials> credentials_;
  Prng pauses_;
  int64_t clock_offset_s_ = 0;  // the server's time minus this machine's
};

}  // namespace norn::net::store
