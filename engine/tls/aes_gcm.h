#pragma once
// AES-256-GCM (NIST SP 800-38D) over one message that comes in pieces. The nonce is fixed, so a key must encrypt only one message.
//
// Runs anywhere; never parks, and draws no random numbers.

#include <openssl/types.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace norn::tls {

class AesGcm {
 public:
  static constexpr size_t kKeyBytes = 32;
  static constexpr size_t kTagBytes = 16;
  enum class Direction : uint8_t { kEncrypt, kDecrypt };

  // `associated` is authenticated, but not encrypted. Requires a key of kKeyBytes.
  AesGcm(Direction direction, std::string_view key, std::string_view associated);

  // Transforms the next piece in place. Requires less than 2 GiB.
  void Update(std::span<char> piece);

  // One of these ends the message. Decrypted bytes must not be used unless Verify returns true.
  std::string Tag();
  bool Verify(std::string_view tag);

 private:
  struct Free {
    void operator()(EVP_CIPHER_CTX* context) const;
  };

  std::unique_ptr<EVP_CIPHER_CTX, Free> context_;
};

}  // namespace norn::tls
