// An operator replaces the certificate of a node that serves: renewed, from another CA, expired, or with a key that does not fit. After
// each change every thread must show the last valid certificate, and admit exactly the clients whose certificates are valid by its CA.
// Open connections stay, a certificate logs in as its user, and a replica follows only a primary whose certificate it trusts.

#include <memory>

#include "engine/base/check.h"
#include "engine/config/config.h"
#include "engine/replication/handshake.h"
#include "engine/tls/issuer.h"
#include "engine/tls/stream.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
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
    admin_.Call(Args("CONFIG SET tls-cert-file server.crt tls-key-file server.key {} tls-port {}",
                     ca_in_folder_ ? "tls-ca-cert-dir ." : "tls-ca-cert-file trusted.crt",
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
    JudgeOldConnection();
    if (site_.Option("tls-auth-clients-user", "off") == "CN") JudgeUser();
    if (site_.prng().OneIn(2)) JudgeReplica();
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
    site_.WriteFile(0, ca_in_folder_ ? "0123abcd.0" : "trusted.crt", ca_.certificate_pem);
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
    const bool checks = site_.Option("tls-auth-clients", "yes") != "no";
    site_.Judge(CheckId::kOptionsHold,
                served != checks ? ""
                                 : fmt::format("a client is {} whose certificate {}",
                                               served ? "served" : "refused",
                                               expired ? "has expired" : "is of the former CA"));
    if (!old_.connected()) old_ = std::move(open[0]);
  }

  // Sends a value of many records, and a small one behind it, over a connection of the first round.
  void JudgeOldConnection() {
    std::string value(site_.Pick<size_t>({16'400, 70'000, 400'000}), 'v');
    for (size_t at = 0; at < value.size(); at += 97)
      value[at] = static_cast<char>(site_.prng().Below(256));
    const Instant deadline = site_.Now() + Duration::Seconds(10);
    const std::string requests = RespCommand({"SET", "large", value}) +
                                 RespCommand({"GET", "large"}) + RespCommand({"ECHO", "end"});
    bool right = old_.Send(requests, deadline);
    site_.Sleep(Duration::Millis(50));  // the node meets a full window
    for (const std::string_view expected :
         {std::string_view("OK"), std::string_view(value), std::string_view("end")}) {
      right = right && old_.Read(deadline).value_or(Reply()).text == expected;
    }
    site_.Judge(CheckId::kOptionsHold,
                right ? "" : "an open TLS connection does not return a large value");
  }

  // A client is the user that its certificate names, or the default user if there is none. One of a user that is off is refused.
  void JudgeUser() {
    const Credential client = Issue(&ca_, kYearS);
    const auto state = site_.Pick<std::string_view>({"on", "off", ""});
    if (!state.empty()) admin_.Call(Args("ACL SETUSER {} {} >unknown +@all", client.name, state));
    std::vector<net::RespClient> open;
    Visit(*ContextOf(client), &open);
    const Instant deadline = site_.Now() + Duration::Seconds(5);
    const bool sent = !open.empty() && open[0].connected() &&
                      open[0].Send(RespCommand({"ACL", "WHOAMI"}), deadline);
    const std::string user = sent ? open[0].Read(deadline).value_or(Reply()).text : "";
    const bool asks = site_.Option("tls-auth-clients", "yes") != "no";
    const std::string expected = state.empty() || !asks ? "default"
                                 : state == "on"        ? client.name
                                                        : "";
    site_.Judge(CheckId::kOptionsHold,
                user == expected
                    ? ""
                    : fmt::format("a certificate logs in as {:?} instead of {:?}", user, expected));
  }

  // Connects the replica by TLS, with a client certificate beside a server certificate that the primary would refuse.
  void JudgeReplica() {
    const bool trusts = site_.prng().OneIn(2);
    const Credential server = Issue(&former_ca_, kYearS);
    const Credential client = Issue(&ca_, kYearS);
    Link replica(site_, 1);
    replica.Call("REPLICAOF NO ONE");
    site_.WriteFile(1, "server.pem", server.certificate_pem + server.key_pem);
    site_.WriteFile(1, "client.pem", client.certificate_pem + client.key_pem);
    site_.WriteFile(1, "trusted.crt", (trusts ? ca_ : former_ca_).certificate_pem);
    replica.Call(
        "CONFIG SET tls-cert-file server.pem tls-key-file server.pem tls-client-cert-file "
        "client.pem "
        "tls-client-key-file client.pem tls-ca-cert-file trusted.crt tls-replication yes");
    replica.Call(Args("REPLICAOF {} {}", site_.host(0).node()->ip(), kTlsPort));
    if (trusts) {
      CompareReplicas(site_);
    } else {
      site_.Sleep(Duration::Millis(500));
      const bool follows = replica.Info("replication", "master_link_status") == "up";
      site_.Judge(CheckId::kOptionsHold,
                  follows ? "a replica follows a primary of another CA" : "");
    }
    replica.Call("REPLICAOF NO ONE");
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
  const bool ca_in_folder_ = site_.prng().OneIn(4);
  net::RespClient old_;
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

}  // namespace norn::scenarios::workloads
