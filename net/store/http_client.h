#pragma once
// HttpClient: requests to one origin over a persistent HTTP/1.1 connection.
//
//   H1  With TLS, nothing is sent to a server whose certificate is not of a CA in the file, or does not name the origin's host.
//   H2  A request may reach the server twice.
//
// One call at a time, from fibers of one executor.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/env/env.h"
#include "engine/tls/context.h"
#include "engine/tls/handshake_turns.h"
#include "net/wire/http_reply.h"

namespace norn::net::store {

struct HttpOrigin {
  // Accepts http://HOST[:PORT] and https://HOST[:PORT], with or without a final slash.
  static std::optional<HttpOrigin> Parse(std::string_view url);

  // Returns the value of the header Host.
  std::string Authority() const;

  bool tls = false;
  std::string host = {};  // without brackets
  int64_t port = 0;
};

class HttpClient {
 public:
  struct Response {
    int status = 0;
    std::optional<int64_t> date_unix_s = {};
    std::string body = {};
  };

  HttpClient(env::Env& env, HttpOrigin origin, std::string ca_path);

  const HttpOrigin& origin() const { return origin_; }

  // `head` is the request line and the headers, each with its CR LF, but without Content-Length. Parks.
  // Unavailable: there is no whole response. FailedPrecondition: H1. The message continues a sentence that begins with the server.
  absl::StatusOr<Response> Call(std::string_view head, std::string_view body);

 private:
  absl::StatusOr<Response> Exchange(std::string_view head, std::string_view body);
  absl::Status Connect();
  absl::Status LoadCas();
  bool Send(std::string_view bytes);
  absl::StatusOr<Response> Receive();
  Instant StallDeadline();

  env::Env& env_;
  const HttpOrigin origin_;
  const std::string ca_path_;
  std::string cas_;  // the text from which context_ was made
  std::shared_ptr<const tls::Context> context_;
  tls::HandshakeTurns turns_;
  std::unique_ptr<env::Stream> stream_;
  Instant deadline_;  // of the present exchange
};

}  // namespace norn::net::store
