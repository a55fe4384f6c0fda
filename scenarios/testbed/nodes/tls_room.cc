#include "scenarios/testbed/nodes/tls_room.h"

#include <string_view>
#include <utility>

#include "engine/base/check.h"
#include "engine/config/config.h"
#include "engine/fiber/spawn.h"
#include "engine/tls/materials.h"

namespace norn::scenarios {
namespace {

constexpr Duration kHandshakeMax = Duration::Seconds(5);

// Made for these rooms and known to everybody. Ed25519, because its signatures have one length and draw nothing.
constexpr std::string_view kCa =
    "-----BEGIN CERTIFICATE-----\n"
    "MIIBPTCB8KADAgECAhR2ltA0Qs9HFxSvxaznvLiT6ce2nTAFBgMrZXAwHDEaMBgG\n"
    "A1UEAwwRbm9ybiBzaW11bGF0ZWQgQ0EwIBcNNzAwMTAyMDAwMDAwWhgPOTk5OTEy\n"
    "MzEyMzU5NTlaMBwxGjAYBgNVBAMMEW5vcm4gc2ltdWxhdGVkIENBMCowBQYDK2Vw\n"
    "AyEAIHArNtpEysR4fyQ0d6m1MmZB7Yk3h6CNO+10IYltRIyjQjBAMA8GA1UdEwEB\n"
    "/wQFMAMBAf8wDgYDVR0PAQH/BAQDAgEGMB0GA1UdDgQWBBS40Hrjg4/flyi295E3\n"
    "x6PcITZ3hzAFBgMrZXADQQB2EbSAzbwYAt7SHQ+nYfRJ1HULRBNNzypaMl4bxraN\n"
    "1f+67yPtOi3rs3L82xRuXG4YkZi4PBRtskMsKBg9W54J\n"
    "-----END CERTIFICATE-----\n";

constexpr std::string_view kFirstCertificate =
    "-----BEGIN CERTIFICATE-----\n"
    "MIIBPDCB76ADAgECAhQeyIw5+y+cGW8KjTmQy8CzKkEhmjAFBgMrZXAwHDEaMBgG\n"
    "A1UEAwwRbm9ybiBzaW11bGF0ZWQgQ0EwIBcNNzAwMTAyMDAwMDAwWhgPOTk5OTEy\n"
    "MzEyMzU5NTlaMBAxDjAMBgNVBAMMBWZpcnN0MCowBQYDK2VwAyEAQytOsQ74nPWs\n"
    "XymJnXhRKzP8fIOC4XjdErdL3OLGi9OjTTBLMAkGA1UdEwQCMAAwHQYDVR0OBBYE\n"
    "FJe/6olxAGUH5ctK+Oz20pZTnbi3MB8GA1UdIwQYMBaAFLjQeuODj9+XKLb3kTfH\n"
    "o9whNneHMAUGAytlcANBAM/U9R4OtaFQ3GUNsQ0Q9O4+N/Kk+MLlkZ/Tcu/PYgDx\n"
    "HddPsZ9xU5w53Uxl1ug4zueas5IDRavKW1NqOmee+QA=\n"
    "-----END CERTIFICATE-----\n";
constexpr std::string_view kFirstKey =
    "-----BEGIN PRIVATE KEY-----\n"
    "MC4CAQAwBQYDK2VwBCIEIKkrHMdbgm0S493LXvZ6MkYid8GjfJpxI9l1ZlYj0lOY\n"
    "-----END PRIVATE KEY-----\n";

constexpr std::string_view kSecondCertificate =
    "-----BEGIN CERTIFICATE-----\n"
    "MIIBPTCB8KADAgECAhRSyXxWunBvHMsbCG1WcZTN42BJXjAFBgMrZXAwHDEaMBgG\n"
    "A1UEAwwRbm9ybiBzaW11bGF0ZWQgQ0EwIBcNNzAwMTAyMDAwMDAwWhgPOTk5OTEy\n"
    "MzEyMzU5NTlaMBExDzANBgNVBAMMBnNlY29uZDAqMAUGAytlcAMhAIHW8AiUs1P/\n"
    "GMUGtr4yymJU7GsTHTfmYUCTk3fN6Obdo00wSzAJBgNVHRMEAjAAMB0GA1UdDgQW\n"
    "BBSad+wcqJzaEKGw3fXATFMAGfdCNjAfBgNVHSMEGDAWgBS40Hrjg4/flyi295E3\n"
    "x6PcITZ3hzAFBgMrZXADQQCZZMpfZ2NamEKhhATQd3jkxJS2k3qKMppt5qcwKO7a\n"
    "GIy2FU/QItCkvGXvrci/2FuLppGADeC0fO3kLY5rpyIJ\n"
    "-----END CERTIFICATE-----\n";
constexpr std::string_view kSecondKey =
    "-----BEGIN PRIVATE KEY-----\n"
    "MC4CAQAwBQYDK2VwBCIEIIGOt/Jclc5zt+uVN7NLBt6cQylVFcqA4/D3oz9nDeo5\n"
    "-----END PRIVATE KEY-----\n";

config::Options ClientOptions() {
  config::Options options = config::Defaults();
  for (const auto& [name, value] : TlsOptions()) {
    const config::Row* const row = config::FindOption(name);
    CHECK(row != nullptr && config::Assign(*row, std::vector<std::string>{value}, options).empty());
  }
  return options;
}

}  // namespace

std::vector<std::pair<std::string, std::string>> TlsOptions() {
  return {{"tls-port", "6379"},
          {"tls-cluster", "yes"},
          {"tls-replication", "yes"},
          {"tls-cert-file", "tls.crt"},
          {"tls-key-file", "tls.key"},
          {"tls-ca-cert-file", "ca.crt"},
          // A ticket holds the time of the machine that plays the run.
          {"tls-session-caching", "no"}};
}

void WriteIdentity(env::Disk& disk, TlsIdentity identity) {
  const bool first = identity == TlsIdentity::kFirst;
  const auto write = [&disk](std::string_view path, std::string_view text) {
    disk.Replace(path, {text.data(), text.size()}).IgnoreError();  // a broken disk keeps the old
  };
  write("ca.crt", kCa);
  write("tls.crt", first ? kFirstCertificate : kSecondCertificate);
  write("tls.key", first ? kFirstKey : kSecondKey);
}

// ---- a machine whose connections speak TLS ----

class TlsEnv::SecureListener : public env::Listener {
 public:
  SecureListener(TlsEnv& env, std::unique_ptr<env::Listener> plain)
      : env_(env), plain_(std::move(plain)) {}
  absl::StatusOr<std::unique_ptr<env::Stream>> Accept() override {
    for (;;) {
      auto transport = plain_->Accept();
      if (!transport.ok()) return transport;
      auto stream = env_.Secure(*std::move(transport), tls::Stream::Side::kAccepted,
                                env_.clock().Now() + kHandshakeMax);
      if (stream.ok()) return stream;
    }
  }
  void Close() override { plain_->Close(); }
  std::string LocalAddress() const override { return plain_->LocalAddress(); }

 private:
  TlsEnv& env_;
  const std::unique_ptr<env::Listener> plain_;
};

TlsEnv::TlsEnv(env::Env& plain) : WrappedEnv(plain) {
  while (turns_.size() < plain.executor().Count()) {
    turns_.push_back(std::make_unique<tls::HandshakeTurns>(plain.executor()));
  }
  const tls::Materials materials{.certificate = std::string(kFirstCertificate),
                                 .key = std::string(kFirstKey),
                                 .ca = std::string(kCa)};
  auto context = tls::Context::Make(ClientOptions(), materials, plain.entropy());
  CHECK_MSG(context.ok(), context.status().ToString());
  context_ = *std::move(context);
}

absl::StatusOr<std::unique_ptr<env::Stream>> TlsEnv::Secure(std::unique_ptr<env::Stream> transport,
                                                            tls::Stream::Side side,
                                                            Instant deadline) {
  auto stream = std::make_unique<tls::Stream>(plain_, *context_, std::move(transport), side,
                                              tls::Stream::PeerCheck::kRequired);
  const absl::Status agreed = stream->Handshake(*turns_[plain_.executor().Current()], deadline);
  if (!agreed.ok()) return agreed;
  return stream;
}

absl::StatusOr<std::unique_ptr<env::Listener>> TlsEnv::Listen(std::string_view address,
                                                              const env::ListenOptions& options) {
  auto plain = plain_.network().Listen(address, options);
  if (!plain.ok()) return plain;
  return std::make_unique<SecureListener>(*this, *std::move(plain));
}

absl::StatusOr<std::unique_ptr<env::Stream>> TlsEnv::Connect(std::string_view address,
                                                             Instant deadline) {
  auto transport = plain_.network().Connect(address, deadline);
  if (!transport.ok()) return transport;
  return Secure(*std::move(transport), tls::Stream::Side::kMade, deadline);
}

std::function<void(env::Env&)> InTls(bool tls, std::function<void(env::Env&)> body) {
  if (!tls) return body;
  return [body = std::move(body)](env::Env& plain) {
    TlsEnv env(plain);
    body(env);
  };
}

}  // namespace norn::scenarios
