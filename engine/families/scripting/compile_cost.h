#pragma once
// The memory that compiling a script or a library takes, which its command asks for beforehand.

#include <cstdint>
#include <string_view>

namespace norn {

// The bound is for text of nothing but constants and table constructors.
inline uint64_t BytesToCompile(std::string_view lua) {
  constexpr uint64_t kBytesPerTextByte = 32;
  return kBytesPerTextByte * lua.size();
}

}  // namespace norn
