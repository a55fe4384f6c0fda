#include "engine/base/sha256.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <array>

#include "absl/strings/escaping.h"
#include "engine/base/check.h"

namespace norn {
namespace {

using Sha256Digest = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

std::string HexOfDigest(const Sha256Digest& digest) {
  return absl::BytesToHexString({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

}  // namespace

std::string Sha256Hex(std::string_view bytes) {
  // Without this, OpenSSL looks the algorithm up under a lock for each digest.
  static const EVP_MD* const kSha256 = EVP_MD_fetch(nullptr, "SHA2-256", nullptr);
  Sha256Digest digest;
  CHECK(EVP_Digest(bytes.data(), bytes.size(), digest.data(), nullptr, kSha256, nullptr) == 1);
  return HexOfDigest(digest);
}

std::string HmacSha256Hex(std::string_view key, std::string_view bytes) {
  Sha256Digest digest;
  const unsigned char* const written = HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
                                            reinterpret_cast<const unsigned char*>(bytes.data()),
                                            bytes.size(), digest.data(), nullptr);
  CHECK(written != nullptr);
  return HexOfDigest(digest);
}

bool EqualInConstantTime(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

struct Sha256::State {
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context{EVP_MD_CTX_new(), EVP_MD_CTX_free};
};

Sha256::Sha256() : state_(std::make_unique<State>()) {
  const int begun = EVP_DigestInit_ex(state_->context.get(), EVP_sha256(), nullptr);
  CHECK(begun == 1);
}

Sha256::~Sha256() = default;

void Sha256::Add(std::string_view bytes) {
  const int added = EVP_DigestUpdate(state_->context.get(), bytes.data(), bytes.size());
  CHECK(added == 1);
}

std::string Sha256::FinishHex() {
  Sha256Digest digest = {};
  const int finished = EVP_DigestFinal_ex(state_->context.get(), digest.data(), nullptr);
  CHECK(finished == 1);
  return HexOfDigest(digest);
}

}  // namespace norn
