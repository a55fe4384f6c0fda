#pragma once
// SHA-256 (FIPS 180-4) in lower-case hexadecimal, as access lists keep passwords.

#include <string>
#include <string_view>

namespace norn {

std::string Sha256Hex(std::string_view bytes);
// HMAC-SHA256 (RFC 2104), in the same form.
std::string HmacSha256Hex(std::string_view key, std::string_view bytes);
// Its time depends only on the lengths.
bool EqualInConstantTime(std::string_view a, std::string_view b);

}  // namespace norn
