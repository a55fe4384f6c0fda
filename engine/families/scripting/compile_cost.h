#pragma once
// The memory that compiling a script or a library takes, which its command asks for beforehand.

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace norn {

// The bound is for text of nothing but constants and table constructors.
inline uint64_t BytesToCompile(std::string_view lua) {
  constexpr uint64_t kBytesPerTextByte = 32;
  constexpr uint64_t kBytesPerItem = 128;  // the compiler's tables of constants double as they grow
  const auto items = std::ranges::count_if(lua, [](char c) { return c == ',' || c == '{'; });
  return kBytesPerTextByte * lua.size() + kBytesPerItem * static_cast<uint64_t>(items);
}

}  // namespace norn
