#pragma once
// The memory that compiling a script or a library takes, which its command asks for beforehand.

#include <cstdint>
#include <string_view>

#include "absl/strings/ascii.h"

namespace norn {

// The bound is for text of nothing but constants and table constructors. A long run of letters and
// digits lies within one token, which the compiler only copies.
inline uint64_t BytesToCompile(std::string_view lua) {
  constexpr uint64_t kBytesPerTextByte = 32;
  constexpr uint64_t kBytesPerItem = 128;  // the compiler's tables of constants double as they grow
  constexpr uint64_t kBytesPerCopiedByte = 6;
  constexpr uint64_t kShortTokenBytes = 16;
  uint64_t bytes = 0;
  uint64_t run_bytes = 0;
  for (const char c : lua) {
    run_bytes = absl::ascii_isalnum(static_cast<unsigned char>(c)) ? run_bytes + 1 : 0;
    bytes += run_bytes > kShortTokenBytes ? kBytesPerCopiedByte : kBytesPerTextByte;
    if (c == ',' || c == '{') bytes += kBytesPerItem;
  }
  return bytes;
}

}  // namespace norn
