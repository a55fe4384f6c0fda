#include "engine/tls/aes_gcm.h"

#include <openssl/evp.h>

#include <climits>

#include "engine/base/check.h"

namespace norn::tls {
namespace {

const unsigned char* GcmInput(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

}  // namespace

void AesGcm::Free::operator()(EVP_CIPHER_CTX* context) const { EVP_CIPHER_CTX_free(context); }

AesGcm::AesGcm(Direction direction, std::string_view key, std::string_view associated)
    : context_(EVP_CIPHER_CTX_new()) {
  CHECK(key.size() == kKeyBytes);
  CHECK(context_ != nullptr);
  constexpr unsigned char kNonce[12] = {};
  CHECK(EVP_CipherInit_ex(context_.get(), EVP_aes_256_gcm(), nullptr, GcmInput(key), kNonce,
                          direction == Direction::kEncrypt ? 1 : 0) == 1);
  int taken = 0;
  CHECK(EVP_CipherUpdate(context_.get(), nullptr, &taken, GcmInput(associated),
                         static_cast<int>(associated.size())) == 1);
}

void AesGcm::Update(std::span<char> piece) {
  CHECK(piece.size() <= INT_MAX);
  auto* const bytes = reinterpret_cast<unsigned char*>(piece.data());
  const int size = static_cast<int>(piece.size());
  int written = 0;
  CHECK(EVP_CipherUpdate(context_.get(), bytes, &written, bytes, size) == 1);
  CHECK(written == size);
}

std::string AesGcm::Tag() {
  unsigned char none[kTagBytes];
  int written = 0;
  CHECK(EVP_CipherFinal_ex(context_.get(), none, &written) == 1);
  std::string tag(kTagBytes, '\0');
  CHECK(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_GCM_GET_TAG, kTagBytes, tag.data()) == 1);
  return tag;
}

bool AesGcm::Verify(std::string_view tag) {
  CHECK(tag.size() == kTagBytes);
  std::string expected(tag);
  CHECK(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_GCM_SET_TAG, kTagBytes, expected.data()) == 1);
  unsigned char none[kTagBytes];
  int written = 0;
  return EVP_CipherFinal_ex(context_.get(), none, &written) == 1;
}

}  // namespace norn::tls
