#pragma once
// HttpCall: one request of Prometheus, from its head to its response. It has one deadline and one budget of memory.
//
// Code that waits or works for a long time on its behalf must call Check periodically. Functions that can fail throw HttpError.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/env/env.h"
#include "engine/exec/memory/request_memory.h"
#include "engine/exec/partition/executor_state.h"
#include "net/wire/http.h"

namespace norn::net {

struct HttpConnection {
  std::unique_ptr<env::Stream> stream;
  bool tls = false;
  std::vector<std::string> names = {};  // in the client's certificate
};

class Turn;

// Ends a request.
struct HttpError {
  int status;
  std::string reason;
};

class HttpCall {
 public:
  // The arguments must outlive this object.
  HttpCall(ExecutorState& state, const HttpRequest& request, HttpConnection& connection,
           Duration time_max);

  ExecutorState& state() const { return state_; }
  const HttpRequest& request() const { return request_; }
  HttpConnection& connection() const { return connection_; }
  Instant Now() const { return state_.env.clock().Now(); }
  Instant deadline() const { return deadline_; }

  // ---- time ----
  // Throws if the deadline has passed or the client has disconnected. Never parks.
  void Check();
  // Returns the time at which a wait must end for the next Check.
  Instant NextCheck() const;
  // Lets other fibers run, and checks.
  void MaybeYield();

  // ---- memory ----
  // Reserves bytes of the request's budget until it is destroyed.
  class Share {
   public:
    explicit Share(HttpCall& call, uint64_t bytes = 0) : call_(call) { Grow(bytes); }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;
    ~Share() { call_.memory_.Give(bytes_); }

    // Throws 503 if the node has no memory now, and 4xx if it never has that much for one request.
    void Grow(uint64_t bytes);
    void Resize(uint64_t bytes);
    uint64_t bytes() const { return bytes_; }

   private:
    HttpCall& call_;
    uint64_t bytes_ = 0;
  };
  // Returns the maximum number of bytes that one request can reserve.
  uint64_t BytesMax() const;
  // From here on, memory is used for the response rather than the request.
  void BeginResult() { too_large_status_ = 422; }

  // ---- the request; parks ----
  // Returns the body, and grows `share` with it. A large body is read only while `intake` is held, which may still be held on
  // return. `intake` is released if the sender is slow.
  std::string ReadBody(uint64_t bytes_max, Share& share, Turn& intake);

  // ---- a response that is sent while it is made ----
  // `head` has no body. Until bytes have been sent, the call can still fail with a status.
  void BeginResponse(HttpResponse head);
  // Sends as much as the connection takes now. Returns false if AwaitSent has to follow.
  [[nodiscard]] bool Send(std::string_view bytes);
  void AwaitSent();
  // Returns the response if none of it has been sent; else sends the rest, and returns nullopt. Parks.
  std::optional<HttpResponse> EndResponse();
  // Aborts a partly sent response so that the client sees it as broken. Returns false if nothing has been sent.
  bool BreakResponse();

 private:
  std::optional<uint64_t> AnnouncedLength(uint64_t bytes_max) const;
  size_t ReadPiece(std::span<char> piece, Turn& intake);
  void FrameBody();
  bool WriteUnsent(Instant deadline);
  [[noreturn]] void Abandon();

  ExecutorState& state_;
  const HttpRequest& request_;
  HttpConnection& connection_;
  const Instant deadline_;
  Instant look_at_;  // when to check next for a disconnect
  RequestMemory memory_;
  int too_large_status_ = 413;
  bool body_read_ = false;
  HttpResponse response_;  // its body is what has not been framed yet
  bool responding_ = false;
  std::string unsent_;
};

}  // namespace norn::net
