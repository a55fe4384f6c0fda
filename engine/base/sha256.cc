#include "engine/base/sha256.h"

#include <fmt/format.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <array>

#include "engine/base/check.h"

namespace norn {
namespace {

using Sha256Digest = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

std::string HexOfDigest(const Sha256Digest& digest) {
  std::string hex;
  for (const unsigned char byte : digest) hex += fmt::format("{:02x}", byte);
  return hex;
}

}  // namespace

std::string Sha256Hex(std::string_view bytes) {
  Sha256Digest digest;
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest.data());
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

}  // namespace norn
