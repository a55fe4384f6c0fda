#pragma once
// Numbers of any length, as in Protocol Buffers: 7 bits a byte, the lowest first; the top bit says that another byte follows.

#include <cstddef>
#include <cstdint>

namespace norn {

inline constexpr size_t kVarintBytesMax = 10;

constexpr size_t VarintBytes(uint64_t value) {
  size_t bytes = 1;
  for (; value >= 0x80; value >>= 7) ++bytes;
  return bytes;
}

// Writes VarintBytes(value) bytes, and returns their end.
inline char* PutVarint(uint64_t value, char* out) {
  for (; value >= 0x80; value >>= 7) *out++ = static_cast<char>(value | 0x80);
  *out++ = static_cast<char>(value);
  return out;
}

// Reads a number and moves `at` past it. Requires: PutVarint wrote it; no bound is checked.
inline uint64_t TakeVarint(const char*& at) {
  uint64_t value = 0;
  for (unsigned shift = 0;; shift += 7) {
    const auto byte = static_cast<uint8_t>(*at++);
    value |= uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return value;
  }
}

// Maps the two's complement numbers 0, -1, 1, -2, ... to 0, 1, 2, 3, ..., so that small ones of either sign have few bytes.
constexpr uint64_t ZigZag(uint64_t number) { return number << 1 ^ (0 - (number >> 63)); }
constexpr uint64_t UnZigZag(uint64_t value) { return value >> 1 ^ (0 - (value & 1)); }

}  // namespace norn
