#include "engine/tls/issuer.h"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <memory>

#include "engine/base/check.h"
#include "engine/tls/random_source.h"

namespace norn::tls {
namespace {

using SigningKey = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;

SigningKey SigningKeyOf(const Credential& credential) {
  return {EVP_PKEY_new_raw_private_key_ex(Library(), "ED25519", nullptr, credential.secret.data(),
                                          credential.secret.size()),
          EVP_PKEY_free};
}

template <typename Write>
std::string PemOf(Write write) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> bio(BIO_new(BIO_s_mem()), BIO_free);
  CHECK(write(bio.get()) == 1);
  char* data = nullptr;
  const auto bytes = static_cast<size_t>(BIO_get_mem_data(bio.get(), &data));
  return {data, bytes};
}

void SetCommonName(X509_NAME* name, const std::string& text) {
  X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC,
                             reinterpret_cast<const unsigned char*>(text.c_str()), -1, -1, 0);
}

void AddExtension(X509* certificate, int kind, const char* text) {
  X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, nullptr, kind, text);
  CHECK(extension != nullptr);
  X509_add_ext(certificate, extension, -1);
  X509_EXTENSION_free(extension);
}

}  // namespace

Credential Issue(const Credential* ca, int64_t serial, Validity validity, env::Entropy& entropy,
                 const std::string& hosts) {
  const RandomScope random(entropy);
  Credential made;
  made.name = "certificate" + std::to_string(serial);
  for (unsigned char& byte : made.secret) byte = static_cast<unsigned char>(entropy.Next());
  const Credential& issuer = ca != nullptr ? *ca : made;
  const SigningKey key = SigningKeyOf(made);
  const std::unique_ptr<X509, decltype(&X509_free)> owner(X509_new_ex(Library(), nullptr),
                                                          X509_free);
  X509* const x509 = owner.get();
  X509_set_version(x509, X509_VERSION_3);
  ASN1_INTEGER_set_int64(X509_get_serialNumber(x509), serial);
  ASN1_TIME_set(X509_getm_notBefore(x509), validity.begins_unix_s);
  ASN1_TIME_set(X509_getm_notAfter(x509), validity.expires_unix_s);
  SetCommonName(X509_get_subject_name(x509), made.name);
  SetCommonName(X509_get_issuer_name(x509), issuer.name);
  X509_set_pubkey(x509, key.get());
  AddExtension(x509, NID_basic_constraints, ca == nullptr ? "CA:TRUE" : "CA:FALSE");
  if (!hosts.empty()) AddExtension(x509, NID_subject_alt_name, hosts.c_str());
  CHECK(X509_sign(x509, SigningKeyOf(issuer).get(), nullptr) > 0);
  made.certificate_pem = PemOf([&](BIO* bio) { return PEM_write_bio_X509(bio, x509); });
  made.key_pem = PemOf([&](BIO* bio) {
    return PEM_write_bio_PrivateKey_ex(bio, key.get(), nullptr, nullptr, 0, nullptr, nullptr,
                                       Library(), nullptr);
  });
  return made;
}

}  // namespace norn::tls
