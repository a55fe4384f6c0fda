#include "engine/tls/stream.h"

#include <fmt/format.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/tls/random_source.h"

namespace norn::tls {

using env::IoCode;
using env::IoResult;

namespace {

constexpr size_t kRecordBytes = SSL3_RT_MAX_PLAIN_LENGTH;
// Encrypted at once, to leave in one write: more would only wait.
constexpr size_t kWriteBytes = 8 * kRecordBytes;

// What other calls left on this thread would be taken for an error of the next one. There is hardly ever any, and ERR_clear_error
// costs more than encrypting a short record.
void ForgetErrors() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

}  // namespace

// ---- OpenSSL's side of the transport ----

struct Transport {
  static Stream& Of(BIO* bio) { return *static_cast<Stream*>(BIO_get_data(bio)); }

  static int Read(BIO* bio, char* to, size_t room, size_t* bytes) {
    BIO_clear_retry_flags(bio);
    const IoResult read = Of(bio).TakeEncrypted({to, room});
    *bytes = read.bytes;
    if (read.code == IoCode::kDeadline) BIO_set_retry_read(bio);
    return read.ok() ? 1 : 0;
  }

  static int Write(BIO* bio, const char* from, size_t size, size_t* bytes) {
    BIO_clear_retry_flags(bio);
    Of(bio).GiveEncrypted({from, size});
    *bytes = size;
    return 1;
  }

  static long Control(BIO* bio, int what, long, void*) {
    if (what == BIO_CTRL_EOF) return Of(bio).transport_end_ == IoCode::kEof ? 1 : 0;
    return what == BIO_CTRL_FLUSH ? 1 : 0;
  }

  static BIO_METHOD* MakeMethod() {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "env::Stream");
    CHECK(method != nullptr);
    BIO_meth_set_read_ex(method, Read);
    BIO_meth_set_write_ex(method, Write);
    BIO_meth_set_ctrl(method, Control);
    return method;
  }

  static BIO* MakeBio(Stream* stream) {
    static BIO_METHOD* const method = MakeMethod();
    BIO* bio = BIO_new_ex(Library(), method);
    CHECK(bio != nullptr);
    BIO_set_data(bio, stream);
    BIO_set_init(bio, 1);
    return bio;
  }
};

IoResult Stream::TakeEncrypted(std::span<char> buf) {
  const IoResult read = transport_->Read(buf, Instant::Past());
  if (!read.ok() && read.code != IoCode::kDeadline) transport_end_ = read.code;
  return read;
}

void Stream::GiveEncrypted(std::span<const char> bytes) {
  while (!gathers_ && !flushing_ && unsent_.empty() && sending_.empty() && !bytes.empty()) {
    const IoResult written = transport_->Write(bytes, Instant::Past());
    if (written.code == IoCode::kDeadline) break;
    if (!written.ok()) {
      lost_ = true;
      return;
    }
    bytes = bytes.subspan(written.bytes);
  }
  unsent_.Append({bytes.data(), bytes.size()});
}

IoCode Stream::Flush(Instant deadline) {
  if (flushing_) return IoCode::kDeadline;
  while (!sending_.empty() || !unsent_.empty()) {
    if (sending_.empty()) sending_.Swap(unsent_);
    flushing_ = true;
    const IoResult written = transport_->Write({sending_.data(), sending_.size()}, deadline);
    flushing_ = false;
    if (!written.ok()) return written.code;
    sending_.Consume(written.bytes);
  }
  if (sending_.capacity() > 0) sending_.Release();
  if (unsent_.capacity() > 0) unsent_.Release();
  return IoCode::kOk;
}

// ---- life ----

void Stream::Free::operator()(SSL* ssl) const { SSL_free(ssl); }

Stream::Stream(env::Env& env, const Context& context, std::unique_ptr<env::Stream> transport,
               Side side, PeerCheck check)
    : env_(env), transport_(std::move(transport)) {
  const RandomScope random(env.entropy());
  const bool accepted = side == Side::kAccepted;
  ssl_.reset(SSL_new(accepted ? context.for_accepted() : context.for_made()));
  CHECK(ssl_ != nullptr);
  BIO* const bio = Transport::MakeBio(this);
  SSL_set_bio(ssl_.get(), bio, bio);
  accepted ? SSL_set_accept_state(ssl_.get()) : SSL_set_connect_state(ssl_.get());
  if (!context.server_name().empty()) {
    SSL_set_tlsext_host_name(ssl_.get(), context.server_name().c_str());
  }
  int verify = SSL_VERIFY_PEER;
  if (check == PeerCheck::kRequired) verify |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  if (check == PeerCheck::kNone && accepted) verify = SSL_VERIFY_NONE;
  if (!accepted && NORN_PLANTED("tls-any-primary")) verify = SSL_VERIFY_NONE;
  SSL_set_verify(ssl_.get(), verify, nullptr);
  // A session that began without a certificate must not be resumed where one is required: the cluster bus shares the context.
  const auto kind = static_cast<unsigned char>(check);
  CHECK(SSL_set_session_id_context(ssl_.get(), &kind, sizeof(kind)) == 1);
  // Certificates are valid by the node's clock, which in the simulator is not this machine's.
  X509_VERIFY_PARAM_set_time(SSL_get0_param(ssl_.get()), env.clock().Wall().unix_s());
}

Stream::~Stream() = default;

absl::Status Stream::Fail(const absl::Status& why) {
  Flush(Instant::Past());  // the alert that tells the peer
  closed_ = true;
  transport_->Close();
  return why;
}

int Stream::StepHandshake() {
  const RandomScope random(env_.entropy());
  ERR_clear_error();
  const int done = SSL_do_handshake(ssl_.get());
  return done == 1 ? SSL_ERROR_NONE : SSL_get_error(ssl_.get(), done);
}

absl::Status Stream::HandshakeError() {
  const unsigned long first = ERR_peek_error();
  const char* const reason = first == 0 ? nullptr : ERR_reason_error_string(first);
  ERR_clear_error();
  if (reason == nullptr || transport_end_ != IoCode::kOk) {
    return absl::UnavailableError("the peer closed the connection during the handshake");
  }
  const long verdict = SSL_get_verify_result(ssl_.get());
  if (verdict == X509_V_OK) return absl::PermissionDeniedError(reason);
  return absl::PermissionDeniedError(
      fmt::format("{}: {}", reason, X509_verify_cert_error_string(verdict)));
}

absl::Status Stream::Handshake(HandshakeTurns& turns, Instant deadline) {
  const auto too_late = [this] {
    return Fail(absl::DeadlineExceededError("the handshake was not finished in time"));
  };
  for (;;) {
    if (!turns.Take(deadline)) return too_late();
    const int error = StepHandshake();
    const bool goes_on = error == SSL_ERROR_NONE || error == SSL_ERROR_WANT_READ;
    const absl::Status failed = goes_on ? absl::OkStatus() : HandshakeError();
    turns.Give();
    if (!goes_on) return Fail(failed);
    IoCode code = Flush(deadline);
    if (code == IoCode::kOk && error == SSL_ERROR_NONE) break;
    if (code == IoCode::kOk) code = transport_->Read({}, deadline).code;
    if (code == IoCode::kDeadline) return too_late();
    if (code == IoCode::kReset) {
      return Fail(absl::UnavailableError("the connection was lost during the handshake"));
    }
  }
  open_ = true;
  return absl::OkStatus();
}

// ---- reading ----

// What is there; kDeadline: nothing. An empty buf moves nothing.
IoResult Stream::Decrypt(std::span<char> buf) {
  const RandomScope random(env_.entropy());
  ForgetErrors();
  size_t moved = 0;
  for (;;) {
    char probe;
    size_t bytes = 0;
    const int ok = buf.empty()
                       ? SSL_peek_ex(ssl_.get(), &probe, 1, &bytes)
                       : SSL_read_ex(ssl_.get(), buf.data() + moved, buf.size() - moved, &bytes);
    if (ok != 1) {
      if (moved > 0) return {IoCode::kOk, moved};  // the next call hears of it again
      const int error = SSL_get_error(ssl_.get(), ok);
      if (error == SSL_ERROR_WANT_READ) return {IoCode::kDeadline, 0};
      if (error == SSL_ERROR_ZERO_RETURN) return {IoCode::kEof, 0};
      open_ = false;
      return {IoCode::kReset, 0};  // T4
    }
    if (buf.empty()) return {IoCode::kOk, 0};
    moved += bytes;
    // A read of the transport may have brought several records.
    if (moved == buf.size() || SSL_has_pending(ssl_.get()) == 0) return {IoCode::kOk, moved};
  }
}

IoResult Stream::Read(std::span<char> buf, Instant deadline) {
  // A connection that waits for its next request has nothing here, mostly: OpenSSL need not be asked.
  bool awaits = buf.empty() && SSL_has_pending(ssl_.get()) == 0;
  for (;; awaits = true) {
    if (closed_ || !open_) return {IoCode::kReset, 0};
    if (awaits) {
      const IoCode code = transport_->Read({}, deadline).code;
      if (code == IoCode::kDeadline || code == IoCode::kReset) return {code, 0};
      if (closed_ || !open_) return {IoCode::kReset, 0};
    }
    const IoResult read = Decrypt(buf);
    if (!unsent_.empty()) Flush(Instant::Past());  // an alert, an answer to new keys
    if (read.code != IoCode::kDeadline) return read;
  }
}

// What was decrypted already is read without the transport.
bool Stream::PostWhenReadable(env::Task* task) {
  env::QuietStream* const quiet = env::QuietStream::Of(*transport_);
  return quiet != nullptr && open_ && !closed_ && SSL_has_pending(ssl_.get()) == 0 &&
         quiet->PostWhenReadable(task);
}

bool Stream::CancelPost() {
  env::QuietStream* const quiet = env::QuietStream::Of(*transport_);
  return quiet != nullptr && quiet->CancelPost();
}

bool Stream::Detach() {
  env::QuietStream* const quiet = env::QuietStream::Of(*transport_);
  const bool at_rest = open_ && !closed_ && !flushing_ && unsent_.empty() && sending_.empty();
  return quiet != nullptr && at_rest && quiet->Detach();
}

void Stream::Attach() { env::QuietStream::Of(*transport_)->Attach(); }

// ---- writing ----

void Stream::SetWriteThrough() {
  if (env::QuietStream* const quiet = env::QuietStream::Of(*transport_)) quiet->SetWriteThrough();
}

// T3: what left before counts as the beginning of this write.
IoResult Stream::PayOwed(size_t asked_bytes) {
  const size_t paid = std::min(owed_bytes_, asked_bytes);
  owed_bytes_ -= paid;
  return {IoCode::kOk, paid};
}

IoResult Stream::Write(std::span<const char> buf, Instant deadline) {
  CHECK(!buf.empty());
  if (closed_ || !open_) return {IoCode::kReset, 0};
  if (!sending_.empty() || !unsent_.empty()) {
    const IoCode code = Flush(deadline);
    if (code != IoCode::kOk) return {code, 0};
  }
  if (owed_bytes_ > 0) return PayOwed(buf.size());
  const size_t taken = std::min(buf.size(), kWriteBytes);
  {
    const RandomScope random(env_.entropy());
    ForgetErrors();
    gathers_ = taken > kRecordBytes;
    size_t bytes = 0;
    const int ok = SSL_write_ex(ssl_.get(), buf.data(), taken, &bytes);
    gathers_ = false;
    if (ok != 1) {
      open_ = false;
      return {IoCode::kReset, 0};
    }
    CHECK(bytes == taken);  // T2
  }
  IoCode code = lost_ ? IoCode::kReset : Flush(Instant::Past());
  if (code == IoCode::kOk) return {IoCode::kOk, taken};
  if (code != IoCode::kDeadline) return {code, 0};
  owed_bytes_ = std::min(sending_.size() + unsent_.size(), taken);
  if (taken > owed_bytes_) return {IoCode::kOk, taken - owed_bytes_};
  code = Flush(deadline);
  if (code != IoCode::kOk) return {code, 0};
  return PayOwed(buf.size());
}

// A record costs the same with little in it: a short first part is copied together with what follows.
IoResult Stream::WriteParts(std::span<const std::span<const char>> parts, Instant deadline) {
  if (parts.size() == 1 || parts.front().size() >= kRecordBytes) {
    return Write(parts.front(), deadline);
  }
  ByteBuffer record;
  for (const std::span<const char> part : parts) {
    record.Append({part.data(), std::min(part.size(), kRecordBytes - record.size())});
  }
  return Write({record.data(), record.size()}, deadline);
}

// ---- the end ----

void Stream::SayGoodbye() {
  if (!open_ || closed_ || flushing_ || (SSL_get_shutdown(ssl_.get()) & SSL_SENT_SHUTDOWN) != 0) {
    return;
  }
  const RandomScope random(env_.entropy());
  ERR_clear_error();
  SSL_shutdown(ssl_.get());
  Flush(Instant::Past());
}

void Stream::ShutdownWrite() {
  SayGoodbye();
  transport_->ShutdownWrite();
}

void Stream::Close() {
  SayGoodbye();
  closed_ = true;
  transport_->Close();
}

// ---- who the peer is ----

std::vector<std::string> Stream::PeerNames(config::TlsUserField field) const {
  std::vector<std::string> names;
  const X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
  if (certificate == nullptr || SSL_get_verify_result(ssl_.get()) != X509_V_OK) return names;
  const auto add = [&](const ASN1_STRING* text) {
    unsigned char* utf8 = nullptr;
    const int bytes = ASN1_STRING_to_UTF8(&utf8, text);
    if (bytes <= 0) return;
    std::string name(reinterpret_cast<const char*>(utf8), static_cast<size_t>(bytes));
    OPENSSL_free(utf8);
    // A name with a zero inside is made to be taken for the one before it.
    if (name.find('\0') == name.npos) names.push_back(std::move(name));
  };
  if (field == config::TlsUserField::kCommonName) {
    const X509_NAME* const subject = X509_get_subject_name(certificate);
    const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (at >= 0) add(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  } else if (field == config::TlsUserField::kUri) {
    auto* const others = static_cast<GENERAL_NAMES*>(
        X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
    for (int i = 0; i < sk_GENERAL_NAME_num(others); ++i) {
      const GENERAL_NAME* const name = sk_GENERAL_NAME_value(others, i);
      if (name->type == GEN_URI) add(name->d.uniformResourceIdentifier);
    }
    GENERAL_NAMES_free(others);
  }
  return names;
}

}  // namespace norn::tls
