#pragma once
// TLS over any env::Stream, as an env::Stream: what is written arrives encrypted at the peer, and what is read was checked.
//
//   plain bytes -> SSL -> unsent_ -> transport
//   plain bytes <- SSL <------------ transport
//
// OpenSSL reads from the transport and writes to it, without a copy in between, through calls that never park; this class parks
// where there is nothing to read, or where the transport takes no more.
//
//   T1  No fiber parks inside OpenSSL: reader and writer share one SSL, and each finds it at rest.
//   T2  OpenSSL is never told that the transport is full: what that does not take waits in unsent_, and no more is encrypted before.
//   T3  Write counts as moved only what the transport has taken. The rest is encrypted already and cannot be taken back, so a caller
//       that got less than it asked for, or kDeadline, goes on with the same bytes, as writers of ordered bytes do.
//   T4  Bytes that fail their check end the stream: kReset, and nothing behind them is read.

#include <openssl/types.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/byte_buffer.h"
#include "engine/env/env.h"
#include "engine/env/quiet_stream.h"
#include "engine/tls/context.h"
#include "engine/tls/handshake_turns.h"

namespace norn::tls {

class Stream : public env::QuietStream {
 public:
  enum class Side : uint8_t { kAccepted, kMade };
  // Whether the peer must show a certificate of a trusted CA. A connection that was made here checks its peer in any case.
  enum class PeerCheck : uint8_t { kNone, kIfShown, kRequired };

  Stream(env::Env& env, const Context& context, std::unique_ptr<env::Stream> transport, Side side,
         PeerCheck check);
  ~Stream() override;
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // To be called once, before all else. DeadlineExceeded; Unavailable: the connection is gone; PermissionDenied: why the peers do
  // not agree. The stream is closed after an error. Parks.
  absl::Status Handshake(HandshakeTurns& turns, Instant deadline);

  env::IoResult Read(std::span<char> buf, Instant deadline) override;
  env::IoResult Write(std::span<const char> buf, Instant deadline) override;
  env::IoResult WriteParts(std::span<const std::span<const char>> parts, Instant deadline) override;
  void ShutdownWrite() override;
  void Close() override;
  std::string PeerAddress() const override { return transport_->PeerAddress(); }
  std::string LocalAddress() const override { return transport_->LocalAddress(); }
  void SetKeepAlive(env::KeepAlive keep_alive) override { transport_->SetKeepAlive(keep_alive); }
  int Number() const override { return transport_->Number(); }
  bool PostWhenReadable(env::Task* task) override;
  bool CancelPost() override;
  bool Detach() override;
  void Attach() override;
  void SetWriteThrough() override;

  // Names in the peer's certificate, which was checked; none: it showed none.
  std::vector<std::string> PeerNames(config::TlsUserField field) const;

 private:
  friend struct Transport;  // what OpenSSL calls
  struct Free {
    void operator()(SSL* ssl) const;
  };

  env::IoResult TakeEncrypted(std::span<char> buf);
  void GiveEncrypted(std::span<const char> bytes);
  // What the transport takes of unsent_ by the deadline; kOk: all.
  env::IoCode Flush(Instant deadline);
  env::IoResult Decrypt(std::span<char> buf);
  env::IoResult PayOwed(size_t asked_bytes);
  void SayGoodbye();
  // SSL_get_error of one step; SSL_ERROR_NONE: the handshake is done.
  int StepHandshake();
  absl::Status HandshakeError();
  absl::Status Fail(const absl::Status& why);

  env::Env& env_;
  const std::unique_ptr<env::Stream> transport_;
  std::unique_ptr<SSL, Free> ssl_;
  ByteBuffer unsent_;      // encrypted
  ByteBuffer sending_;     // likewise, before that: lent to a parked write
  size_t owed_bytes_ = 0;  // of a writer: encrypted, not reported as moved yet (T3)
  bool gathers_ = false;   // several records are to leave together
  bool flushing_ = false;  // a fiber is in transport_->Write
  bool open_ = false;      // the handshake is done, and nothing has failed since
  bool closed_ = false;
  bool lost_ = false;  // the transport takes nothing any more
  env::IoCode transport_end_ = env::IoCode::kOk;
};

}  // namespace norn::tls
