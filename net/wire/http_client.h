#pragma once
// HttpClient: requests to one origin over persistent HTTP/1.1 connections.
//
//   H1  With TLS, nothing is sent to a server whose certificate is not of a CA in the file, or does not name the origin's host.
//   H2  A request may reach the server twice.
//   H3  The file of CAs is read for each new connection.
//   H4  It connects only to the origin, or to the proxy in its options. It follows no redirect.
//
// Fibers of one executor may call it at once; each call has a connection to itself.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/env/env.h"
#include "engine/tls/context.h"
#include "engine/tls/handshake_turns.h"
#include "net/wire/http_reply.h"

namespace norn::net {

struct HttpOrigin {
  // Accepts http://HOST[:PORT] and https://HOST[:PORT], with or without a final slash.
  static std::optional<HttpOrigin> Parse(std::string_view url);

  // Returns the value of the header Host.
  std::string Authority() const;

  bool tls = false;
  std::string host = {};  // without brackets
  int64_t port = 0;
};

struct HttpClientOptions {
  std::string ca_path = {};
  std::string ca_option = {};  // the name under which errors mention that file
  uint64_t ca_bytes_max = 0;
  std::optional<HttpOrigin> proxy = {};  // each connection is a tunnel through it
  std::string proxy_option = {};         // the name under which errors mention it
  // Limits besides the deadline of a call: for each step (connect, handshake, 64 KiB sent, a read), and for one attempt.
  std::optional<Duration> stall_max = {};
  std::optional<Duration> exchange_max = {};
  size_t reply_body_bytes_max = kHttpReplyBodyBytesMax;
};

class HttpClient {
 public:
  HttpClient(env::Env& env, HttpOrigin origin, HttpClientOptions options);

  const HttpOrigin& origin() const { return origin_; }

  // `head` is the request line and the headers, each with its CR LF, but without User-Agent and Content-Length. Parks.
  // Unavailable: there is no whole response. FailedPrecondition: H1, or the proxy refuses.
  // The message continues a sentence that begins with the server.
  absl::StatusOr<HttpReply> Call(std::string_view head, std::string_view body,
                                 Instant deadline = Instant::Never());
  // Closes all idle connections but one.
  void CloseSpare();

 private:
  struct Connection {
    std::shared_ptr<const tls::Context> context;  // outlives the stream
    std::unique_ptr<env::Stream> stream;          // null: it is closed
    Instant deadline;                             // of the present exchange
  };

  absl::StatusOr<HttpReply> Exchange(Connection& connection, std::string_view head,
                                     std::string_view body, Instant deadline);
  absl::Status Connect(Connection& connection);
  absl::Status OpenTunnel(env::Stream& proxy, Instant deadline);
  absl::Status LoadCas();
  bool Send(Connection& connection, std::string_view bytes);
  absl::StatusOr<HttpReply> Receive(Connection& connection);
  Instant Within(std::optional<Duration> limit, Instant deadline);
  Instant StallDeadline(const Connection& connection);

  env::Env& env_;
  const HttpOrigin origin_;
  const HttpClientOptions options_;
  std::string cas_;  // the text from which context_ was made
  std::shared_ptr<const tls::Context> context_;
  const std::shared_ptr<tls::HandshakeTurns> turns_ =
      std::make_shared<tls::HandshakeTurns>(env_.executor());
  std::vector<Connection> idle_;
};

}  // namespace norn::net
