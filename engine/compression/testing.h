#pragma once
// Values for tests of compression.

#include <cstddef>
#include <cstdint>
#include <string>

#include "engine/base/prng.h"

namespace norn::compression {

inline std::string RandomBytes(Prng& prng, size_t length) {
  std::string bytes(length, '\0');
  for (char& byte : bytes) byte = static_cast<char>(prng.Next());
  return bytes;
}

// Records of one kind share nine tenths of their bytes, and none compresses without a dictionary.
inline std::string RecordOfKind(uint64_t kind, Prng& prng, size_t length = 800) {
  Prng common(~kind);
  std::string record;
  while (record.size() < length) {
    record += RandomBytes(common, 90);
    record += RandomBytes(prng, 10);
  }
  record.resize(length);
  return record;
}

}  // namespace norn::compression
