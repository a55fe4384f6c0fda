// An operator replaces the certificate of a node that serves: renewed, from another CA, expired, or with a key that does not fit. After
// each change every thread must show the last valid certificate, and admit exactly the clients whose certificates are valid by its CA.

#include <memory>

#include "engine/base/check.h"
#include "engine/config/config.h"
#include "engine/replication/handshake.h"
#include "engine/tls/issuer.h"
#include "engine/tls/stream.h"
#include "scenarios/drills/drills.h"
#include "scenarios/drills/link.h"

namespace norn::scenarios::drills {
namespace {

constexpr int kTlsPort = 6380;
constexpr int64_t kYearS = 365 * 86400;

using tls::Credential;

class CertificatesDrill {
 public:
  explicit CertificatesDrill(Site& site)
      : site_(site), admin_(site, 0), turns_(site.env().executor()) {
    watches_ = site.Option("tls-auto-reload-interval", "") == "1";
    ca_ = Issue(nullptr, kYearS);
    former_ca_ = Issue(nullptr, kYearS);
    shown_ = Issue(&ca_, kYearS);
    WriteFiles(shown_, shown_);
    admin_.Call(
        Args("CONFIG SET tls-cert-file server.crt tls-key-file server.key tls-ca-cert-file "
             "trusted.crt tls-session-caching no tls-port {}",
             kTlsPort));
  }

  void Round() {
    const uint64_t event = site_.prng().Below(5);
    if (event == 0) former_ca_ = std::exchange(ca_, Issue(nullptr, kYearS));
    if (event == 1) {  // expires while it is in use
      Replace(Issue(&ca_, 5));
      site_.Sleep(Duration::Seconds(5));
    }
    if (event == 2 || event == 3) {
      const Credential wrong = Issue(&ca_, event == 2 ? -60 : kYearS);
      WriteFiles(wrong, event == 2 ? wrong : shown_);
      Reload(false);
    } else {
      Replace(Issue(&ca_, kYearS));
    }
    JudgeClients();
  }

 private:
  // Makes a certificate that expires in `life_s`; without `ca`, that of a CA.
  Credential Issue(const Credential* ca, int64_t life_s) {
    const int64_t now_s = site_.env().clock().Wall().unix_s();
    return tls::Issue(ca, ++issued_, {now_s - kYearS, now_s + life_s}, site_.env().entropy());
  }

  // The key comes first, so that a reload between two writes finds none that fits, or all files new.
  void WriteFiles(const Credential& certificate, const Credential& key) {
    site_.WriteFile(0, "server.key", key.key_pem);
    site_.WriteFile(0, "trusted.crt", ca_.certificate_pem);
    site_.WriteFile(0, "server.crt", certificate.certificate_pem);
  }

  void Replace(const Credential& next) {
    shown_ = next;
    WriteFiles(next, next);
    Reload(true);
  }

  void Reload(bool valid) {
    if (watches_) return site_.Sleep(Duration::Millis(2500));
    site_.SetCause(0, "ERR", !valid);
    const bool accepted = !admin_.Call("CONFIG SET tls-cert-file server.crt").IsError();
    site_.SetCause(0, "ERR", false);
    site_.Judge(CheckId::kOptionsHold,
                accepted && !valid ? "CONFIG SET accepts a certificate that cannot be used" : "");
  }

  void JudgeClients() {
    const auto valid = ContextOf(Issue(&ca_, kYearS));
    const size_t threads = site_.host(0).node()->executors().Count();
    std::vector<net::RespClient> open;  // so that new connections go to other threads
    for (size_t i = 0; i < threads + 1; ++i) {
      const std::string seen = Visit(*valid, &open);
      site_.Judge(CheckId::kOptionsHold,
                  seen == shown_.name
                      ? ""
                      : fmt::format("a valid client met {} instead of {}", seen, shown_.name));
    }
    const bool expired = site_.prng().OneIn(2);
    const auto invalid = ContextOf(expired ? Issue(&ca_, -60) : Issue(&former_ca_, kYearS));
    const bool served = Visit(*invalid, &open) == shown_.name;
    site_.Judge(CheckId::kOptionsHold,
                served ? fmt::format("a client is served whose certificate {}",
                                     expired ? "has expired" : "is of the former CA")
                       : "");
  }

  std::shared_ptr<const tls::Context> ContextOf(const Credential& client) {
    config::Options options = config::Defaults();
    options.tls_session_caching = false;
    options.tls_cert_file = options.tls_key_file = options.tls_ca_cert_file = client.name;
    const tls::Materials materials{
        .certificate = client.certificate_pem, .key = client.key_pem, .ca = ca_.certificate_pem};
    auto context = tls::Context::Make(options, materials, site_.env().entropy());
    CHECK_MSG(context.ok(), context.status().ToString());
    return *std::move(context);
  }

  // Returns the name in the node's certificate if the node replies to a command; else what went wrong.
  std::string Visit(const tls::Context& context, std::vector<net::RespClient>* open) {
    const Instant deadline = site_.Now() + Duration::Seconds(5);
    auto transport = site_.env().network().Connect(
        fmt::format("{}:{}", site_.host(0).node()->ip(), kTlsPort), deadline);
    if (!transport.ok()) return "a closed port";
    auto stream =
        std::make_unique<tls::Stream>(site_.env(), context, *std::move(transport),
                                      tls::Stream::Side::kMade, tls::Stream::PeerCheck::kRequired);
    const absl::Status agreed = stream->Handshake(turns_, deadline);
    if (!agreed.ok()) return fmt::format("a failed handshake ({})", std::string(agreed.message()));
    const std::vector<std::string> names = stream->PeerNames(config::TlsUserField::kCommonName);
    net::RespClient& client = open->emplace_back(std::move(stream));
    const bool replies = client.Send(RespCommand({"PING"}), deadline) && client.Read(deadline);
    return replies && !names.empty() ? names[0] : "a refusal";
  }

  Site& site_;
  Link admin_;
  tls::HandshakeTurns turns_;
  bool watches_ = false;  // the node looks for changed files by itself
  int64_t issued_ = 0;
  Credential ca_;
  Credential former_ca_;
  Credential shown_;
};

}  // namespace

void Certificates(Site& site) {
  CertificatesDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::drills
