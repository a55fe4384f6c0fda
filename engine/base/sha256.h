#pragma once
// SHA-256 (FIPS 180-4) in lower-case hexadecimal, as access lists keep passwords.

#include <memory>
#include <string>
#include <string_view>

namespace norn {

std::string Sha256Hex(std::string_view bytes);
// HMAC-SHA256 (RFC 2104), in the same form.
std::string HmacSha256Hex(std::string_view key, std::string_view bytes);
// Its time depends only on the lengths.
bool EqualInConstantTime(std::string_view a, std::string_view b);

// Sha256Hex of bytes that come in pieces.
class Sha256 {
 public:
  Sha256();
  ~Sha256();

  void Add(std::string_view bytes);
  // Once.
  std::string FinishHex();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace norn
