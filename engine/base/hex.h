#pragma once
// Decodes hexadecimal digits. Abseil deprecated its function for that in the release that added the replacement.

#include <absl/base/config.h>
#include <absl/strings/escaping.h>

#include <string>

#include "engine/base/check.h"

namespace norn {

// Requires: pairs of hexadecimal digits.
inline std::string DecodeHexDigits(const std::string& digits) {
  CHECK(digits.size() % 2 == 0);
  CHECK(digits.find_first_not_of("0123456789abcdefABCDEF") == std::string::npos);
#if defined(ABSL_LTS_RELEASE_VERSION) && ABSL_LTS_RELEASE_VERSION < 20240722
  return absl::HexStringToBytes(digits);
#else
  std::string bytes;
  CHECK(absl::HexStringToBytes(digits, &bytes));
  return bytes;
#endif
}

}  // namespace norn
