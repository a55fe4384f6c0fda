#include "engine/tls/context.h"

#include <fmt/format.h>
#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <string_view>
#include <vector>

#include "engine/base/check.h"
#include "engine/config/words.h"
#include "engine/tls/random_source.h"

namespace norn::tls {
namespace {

struct Freer {
  void operator()(BIO* bio) const { BIO_free(bio); }
  void operator()(X509* certificate) const { X509_free(certificate); }
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(BIGNUM* number) const { BN_free(number); }
  void operator()(ASN1_TIME* time) const { ASN1_TIME_free(time); }
  void operator()(char* text) const { OPENSSL_free(text); }
};
template <typename T>
using Owned = std::unique_ptr<T, Freer>;

// The first entry of OpenSSL's queue says what was wrong, the later ones where that led.
std::string TakeReason() {
  const unsigned long error = ERR_get_error();
  ERR_clear_error();
  const char* reason = error == 0 ? nullptr : ERR_reason_error_string(error);
  return reason != nullptr ? reason : "it is not of the right kind";
}

absl::Status Refuse(std::string_view option, std::string_view value, std::string_view reason) {
  return absl::InvalidArgumentError(
      fmt::format("Failed to load {} '{}': {}", option, value, reason));
}

Owned<BIO> TextOf(const std::string& text) {
  return Owned<BIO>(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

// All certificates of a PEM text; none: it holds something else.
std::vector<Owned<X509>> CertificatesIn(const std::string& text) {
  const Owned<BIO> bio = TextOf(text);
  std::vector<Owned<X509>> all;
  for (;;) {
    X509* certificate = X509_new_ex(Library(), nullptr);
    if (PEM_read_bio_X509(bio.get(), &certificate, nullptr, nullptr) == nullptr) {
      X509_free(certificate);
      break;
    }
    all.emplace_back(certificate);
  }
  const unsigned long end = ERR_peek_last_error();
  const bool whole = ERR_GET_LIB(end) == ERR_LIB_PEM && ERR_GET_REASON(end) == PEM_R_NO_START_LINE;
  if (!whole) all.clear();
  if (!all.empty()) ERR_clear_error();
  return all;
}

int64_t UnixSeconds(const ASN1_TIME* time) {
  const Owned<ASN1_TIME> epoch(ASN1_TIME_set(nullptr, 0));
  int days = 0;
  int seconds = 0;
  if (ASN1_TIME_diff(&days, &seconds, epoch.get(), time) != 1) return 0;
  return int64_t{days} * 24 * 3600 + seconds;
}

// "Dec 22 11:00:00 2026 GMT".
std::string DateText(int64_t unix_s) {
  const Owned<ASN1_TIME> time(ASN1_TIME_set(nullptr, unix_s));
  const Owned<BIO> text(BIO_new(BIO_s_mem()));
  ASN1_TIME_print(text.get(), time.get());
  char* data = nullptr;
  const long bytes = BIO_get_mem_data(text.get(), &data);
  return std::string(data, static_cast<size_t>(bytes));
}

absl::Status CheckDatesOf(const Certificate& certificate, std::string_view option,
                          std::string_view path, int64_t now_unix_s) {
  if (certificate.serial.empty()) return absl::OkStatus();
  if (now_unix_s < certificate.begins_unix_s) {
    return Refuse(option, path,
                  "the certificate is not valid before " + DateText(certificate.begins_unix_s));
  }
  if (now_unix_s < certificate.expires_unix_s) return absl::OkStatus();
  return Refuse(option, path,
                "the certificate has expired, on " + DateText(certificate.expires_unix_s));
}

Certificate Describe(const X509* certificate) {
  Certificate facts;
  const Owned<BIGNUM> serial(ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), nullptr));
  const Owned<char> text(serial != nullptr ? BN_bn2hex(serial.get()) : nullptr);
  facts.serial = text != nullptr ? text.get() : "?";
  facts.begins_unix_s = UnixSeconds(X509_get0_notBefore(certificate));
  facts.expires_unix_s = UnixSeconds(X509_get0_notAfter(certificate));
  return facts;
}

// A passphrase that is asked for and not configured is an empty one: nobody sits at a terminal.
int GivePassphrase(char* to, int room, int, void* configured) {
  const auto& passphrase = *static_cast<const std::string*>(configured);
  if (passphrase.size() > static_cast<size_t>(room)) return -1;
  return static_cast<int>(passphrase.copy(to, passphrase.size()));
}

absl::StatusOr<uint64_t> ProtocolsLeftOut(const std::string& words) {
  struct Protocol {
    std::string_view name;
    uint64_t left_out;
    bool by_default;
  };
  constexpr Protocol kProtocols[] = {{"tlsv1", SSL_OP_NO_TLSv1, false},
                                     {"tlsv1.1", SSL_OP_NO_TLSv1_1, false},
                                     {"tlsv1.2", SSL_OP_NO_TLSv1_2, true},
                                     {"tlsv1.3", SSL_OP_NO_TLSv1_3, true}};
  uint64_t left_out = SSL_OP_NO_SSLv3;
  for (const Protocol& protocol : kProtocols) left_out |= protocol.left_out;
  size_t named = 0;
  for (size_t at = words.find_first_not_of(' '); at != words.npos;) {
    const size_t end = std::min(words.find(' ', at), words.size());
    const std::string_view word = std::string_view(words).substr(at, end - at);
    bool known = false;
    for (const Protocol& protocol : kProtocols) {
      if (config::Lower(word) != protocol.name) continue;
      left_out &= ~protocol.left_out;
      known = true;
    }
    if (!known) {
      return absl::InvalidArgumentError(
          fmt::format("Invalid tls-protocols specified: '{}'. Use a combination of 'TLSv1', "
                      "'TLSv1.1', 'TLSv1.2' and 'TLSv1.3'.",
                      word));
    }
    ++named;
    at = words.find_first_not_of(' ', end);
  }
  for (const Protocol& protocol : kProtocols) {
    if (named == 0 && protocol.by_default) left_out &= ~protocol.left_out;
  }
  return left_out;
}

absl::Status UseCertificate(SSL_CTX* context, std::string_view option, const std::string& path,
                            const std::string& text, Certificate* facts) {
  std::vector<Owned<X509>> chain = CertificatesIn(text);
  if (chain.empty()) return Refuse(option, path, TakeReason());
  *facts = Describe(chain[0].get());
  if (SSL_CTX_use_certificate(context, chain[0].get()) != 1) {
    return Refuse(option, path, TakeReason());
  }
  for (size_t i = 1; i < chain.size(); ++i) {
    if (SSL_CTX_add1_chain_cert(context, chain[i].get()) != 1) {
      return Refuse(option, path, TakeReason());
    }
  }
  return absl::OkStatus();
}

absl::Status UseKey(SSL_CTX* context, std::string_view option, const std::string& path,
                    const std::string& text, const std::string& passphrase) {
  const Owned<BIO> bio = TextOf(text);
  const Owned<EVP_PKEY> key(PEM_read_bio_PrivateKey_ex(bio.get(), nullptr, GivePassphrase,
                                                       const_cast<std::string*>(&passphrase),
                                                       Library(), nullptr));
  if (key == nullptr) {
    std::string reason = TakeReason();
    if (text.find("ENCRYPTED") != text.npos) reason += fmt::format(" (see {}-pass)", option);
    return Refuse(option, path, reason);
  }
  // Compares it with the certificate too.
  if (SSL_CTX_use_PrivateKey(context, key.get()) != 1 || SSL_CTX_check_private_key(context) != 1) {
    return Refuse(option, path, TakeReason());
  }
  return absl::OkStatus();
}

// OpenSSL keeps one certificate for each key algorithm, so one of the same algorithm would replace the first.
absl::Status UseAltCertificate(SSL_CTX* context, const config::Options& options,
                               const Materials& materials, Certificate* facts) {
  constexpr std::string_view kOption = "tls-alt-cert-file";
  const std::string& path = options.tls_alt_cert_file;
  if (path.empty()) return absl::OkStatus();
  const auto algorithm = [context] {
    return std::string(
        EVP_PKEY_get0_type_name(X509_get0_pubkey(SSL_CTX_get0_certificate(context))));
  };
  const std::string first = algorithm();
  absl::Status used = UseCertificate(context, kOption, path, materials.alt_certificate, facts);
  if (!used.ok()) return used;
  if (algorithm() == first) {
    return Refuse(kOption, path, "its key has the same algorithm as that of tls-cert-file");
  }
  return UseKey(context, "tls-alt-key-file", options.tls_alt_key_file, materials.alt_key,
                options.tls_alt_key_file_pass);
}

absl::Status Trust(SSL_CTX* context, std::string_view option, const std::string& path,
                   const std::string& text, Certificate* first_to_expire) {
  const std::vector<Owned<X509>> all = CertificatesIn(text);
  if (all.empty()) return Refuse(option, path, TakeReason());
  for (const Owned<X509>& certificate : all) {
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), certificate.get()) != 1) {
      return Refuse(option, path, TakeReason());
    }
    const Certificate facts = Describe(certificate.get());
    const bool first =
        first_to_expire->serial.empty() || facts.expires_unix_s < first_to_expire->expires_unix_s;
    if (first) *first_to_expire = facts;
  }
  return absl::OkStatus();
}

absl::Status SetDhParams(SSL_CTX* context, const std::string& path, const std::string& text) {
  if (path.empty()) {
    SSL_CTX_set_dh_auto(context, 1);
    return absl::OkStatus();
  }
  const Owned<BIO> bio = TextOf(text);
  Owned<EVP_PKEY> params(PEM_read_bio_Parameters_ex(bio.get(), nullptr, Library(), nullptr));
  if (params == nullptr || SSL_CTX_set0_tmp_dh_pkey(context, params.get()) != 1) {
    return Refuse("tls-dh-params-file", path, TakeReason());
  }
  static_cast<void>(params.release());  // the context's now
  return absl::OkStatus();
}

void SetSessions(SSL_CTX* context, const config::Options& options) {
  if (!options.tls_session_caching) {
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    SSL_CTX_set_num_tickets(context, 0);
    return;
  }
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_SERVER);
  SSL_CTX_sess_set_cache_size(context, options.tls_session_cache_size);
  SSL_CTX_set_timeout(context, options.tls_session_cache_timeout);
}

}  // namespace

void Context::Free::operator()(SSL_CTX* context) const { SSL_CTX_free(context); }

struct Context::Side {
  std::string_view certificate_option, key_option;
  const std::string& certificate_path;
  const std::string& key_path;
  const std::string& certificate;
  const std::string& key;
  const std::string& passphrase;
  Certificate* facts;
};

absl::StatusOr<Context::Handle> Context::MakeSide(const config::Options& options, const Side& side,
                                                  const Materials& materials, Context* context) {
  Handle made(SSL_CTX_new_ex(Library(), nullptr, TLS_method()));
  SSL_CTX* const raw = made.get();
  if (raw == nullptr) return absl::InternalError(TakeReason());
  const absl::StatusOr<uint64_t> left_out = ProtocolsLeftOut(options.tls_protocols);
  if (!left_out.ok()) return left_out.status();
  // An end without close_notify, as a killed process leaves it, is an end: whatever norn carries over TLS tells its own length.
  SSL_CTX_set_options(raw, *left_out | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                               SSL_OP_IGNORE_UNEXPECTED_EOF);
  if (options.tls_prefer_server_ciphers) SSL_CTX_set_options(raw, SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_mode(raw, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_read_ahead(raw, 1);  // a record costs one read of the socket, not two
  if (!options.tls_ciphers.empty() &&
      SSL_CTX_set_cipher_list(raw, options.tls_ciphers.c_str()) != 1) {
    return Refuse("tls-ciphers", options.tls_ciphers, TakeReason());
  }
  if (!options.tls_ciphersuites.empty() &&
      SSL_CTX_set_ciphersuites(raw, options.tls_ciphersuites.c_str()) != 1) {
    return Refuse("tls-ciphersuites", options.tls_ciphersuites, TakeReason());
  }
  absl::Status used = UseCertificate(raw, side.certificate_option, side.certificate_path,
                                     side.certificate, side.facts);
  if (used.ok()) {
    used = UseKey(raw, side.key_option, side.key_path, side.key, side.passphrase);
  }
  if (used.ok() && !options.tls_ca_cert_file.empty()) {
    used = Trust(raw, "tls-ca-cert-file", options.tls_ca_cert_file, materials.ca, &context->ca_);
  }
  for (const std::string& text : materials.ca_folder) {
    if (!used.ok()) break;
    used = Trust(raw, "tls-ca-cert-dir", options.tls_ca_cert_dir, text, &context->ca_);
  }
  if (!used.ok()) return used;
  return made;
}

absl::Status Context::CheckDates(const config::Options& options, int64_t now_unix_s) const {
  absl::Status server = CheckDatesOf(server_, "tls-cert-file", options.tls_cert_file, now_unix_s);
  server.Update(CheckDatesOf(alt_, "tls-alt-cert-file", options.tls_alt_cert_file, now_unix_s));
  if (!server.ok()) return server;
  return CheckDatesOf(client_, "tls-client-cert-file", options.tls_client_cert_file, now_unix_s);
}

absl::StatusOr<std::shared_ptr<const Context>> Context::Make(const config::Options& options,
                                                             const Materials& materials,
                                                             env::Entropy& entropy) {
  const RandomScope random(entropy);
  ERR_clear_error();
  const std::shared_ptr<Context> context(new Context());
  const Side server{.certificate_option = "tls-cert-file",
                    .key_option = "tls-key-file",
                    .certificate_path = options.tls_cert_file,
                    .key_path = options.tls_key_file,
                    .certificate = materials.certificate,
                    .key = materials.key,
                    .passphrase = options.tls_key_file_pass,
                    .facts = &context->server_};
  const Side client{.certificate_option = "tls-client-cert-file",
                    .key_option = "tls-client-key-file",
                    .certificate_path = options.tls_client_cert_file,
                    .key_path = options.tls_client_key_file,
                    .certificate = materials.client_certificate,
                    .key = materials.client_key,
                    .passphrase = options.tls_client_key_file_pass,
                    .facts = &context->client_};
  auto accepted = MakeSide(options, server, materials, context.get());
  if (!accepted.ok()) return accepted.status();
  const absl::Status alt = UseAltCertificate(accepted->get(), options, materials, &context->alt_);
  if (!alt.ok()) return alt;
  const absl::Status dh =
      SetDhParams(accepted->get(), options.tls_dh_params_file, materials.dh_params);
  if (!dh.ok()) return dh;
  SetSessions(accepted->get(), options);
  const bool has_own = !options.tls_client_cert_file.empty();
  auto made = MakeSide(options, has_own ? client : server, materials, context.get());
  if (!made.ok()) return made.status();
  context->accepted_ = *std::move(accepted);
  context->made_ = *std::move(made);
  return std::shared_ptr<const Context>(context);
}

absl::StatusOr<std::shared_ptr<const Context>> Context::MakeForHost(const std::string& host,
                                                                    const std::string& ca_path,
                                                                    const std::string& ca,
                                                                    env::Entropy& entropy) {
  CHECK(!host.empty());  // OpenSSL would then check no name
  const RandomScope random(entropy);
  ERR_clear_error();
  const std::shared_ptr<Context> context(new Context());
  context->made_.reset(SSL_CTX_new_ex(Library(), nullptr, TLS_client_method()));
  SSL_CTX* const raw = context->made_.get();
  if (raw == nullptr) return absl::InternalError(TakeReason());
  SSL_CTX_set_min_proto_version(raw, TLS1_2_VERSION);
  SSL_CTX_set_options(raw, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(raw, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  if (absl::Status s = Trust(raw, "the CA", ca_path, ca, &context->ca_); !s.ok()) return s;
  X509_VERIFY_PARAM* const check = SSL_CTX_get0_param(raw);
  if (X509_VERIFY_PARAM_set1_ip_asc(check, host.c_str()) != 1) {
    if (X509_VERIFY_PARAM_set1_host(check, host.data(), host.size()) != 1) {
      return absl::InvalidArgumentError(fmt::format("'{}' is no host name", host));
    }
    context->server_name_ = host;
  }
  return std::shared_ptr<const Context>(context);
}

}  // namespace norn::tls
