// Slicing by eight (Kounavis and Berry, "A Systematic Approach to Building High Performance Software-based CRC
// Generators", 2005): table k tells what a byte followed by k zero bytes does to the remainder, so that eight bytes cost eight
// independent look-ups. Long input is first folded to 16 bytes with the same remainder, where the processor multiplies without
// carries (Gopal et al., "Fast CRC Computation for Generic Polynomials Using PCLMULQDQ Instruction", 2009).

#include "engine/persist/crc64.h"

#ifdef __x86_64__
#include <immintrin.h>
#endif

#include <array>
#include <bit>
#include <cstddef>
#include <cstring>

namespace norn::persist {
namespace {

constexpr uint64_t kPolynomialReflected = 0x95ac9329ac4bc9b5;

// Multiplies a remainder by x. Its highest bit is the coefficient of x^0.
constexpr uint64_t TimesX(uint64_t remainder) {
  return (remainder >> 1) ^ ((remainder & 1) != 0 ? kPolynomialReflected : 0);
}

using Tables = std::array<std::array<uint64_t, 256>, 8>;

constexpr Tables MakeTables() {
  Tables tables{};
  for (uint64_t byte = 0; byte < 256; ++byte) {
    uint64_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) crc = TimesX(crc);
    tables[0][byte] = crc;
  }
  for (size_t k = 1; k < 8; ++k) {
    for (size_t byte = 0; byte < 256; ++byte) {
      const uint64_t previous = tables[k - 1][byte];
      tables[k][byte] = (previous >> 8) ^ tables[0][previous & 0xff];
    }
  }
  return tables;
}

constexpr Tables kTables = MakeTables();

static_assert(std::endian::native == std::endian::little);

uint64_t ByTables(uint64_t crc, std::string_view bytes) {
  const char* at = bytes.data();
  size_t left = bytes.size();
  for (; left >= 8; left -= 8, at += 8) {
    uint64_t word;
    std::memcpy(&word, at, sizeof(word));
    word ^= crc;
    crc = kTables[7][word & 0xff] ^ kTables[6][word >> 8 & 0xff] ^ kTables[5][word >> 16 & 0xff] ^
          kTables[4][word >> 24 & 0xff] ^ kTables[3][word >> 32 & 0xff] ^
          kTables[2][word >> 40 & 0xff] ^ kTables[1][word >> 48 & 0xff] ^ kTables[0][word >> 56];
  }
  for (; left > 0; --left, ++at) {
    crc = (crc >> 8) ^ kTables[0][(crc ^ static_cast<uint8_t>(*at)) & 0xff];
  }
  return crc;
}

#ifdef __x86_64__
constexpr size_t kBlockBytes = 16;
constexpr size_t kLanes = 4;  // independent, to hide the latency of a multiplication

constexpr int64_t PowerOfX(size_t exponent) {
  uint64_t remainder = uint64_t{1} << 63;
  for (size_t i = 0; i < exponent; ++i) remainder = TimesX(remainder);
  return static_cast<int64_t>(remainder);
}

__m128i BlockAt(const char* at) { return _mm_loadu_si128(reinterpret_cast<const __m128i*>(at)); }

// Adds `block` to `later`, which begins so many bytes behind it. A product of reflected numbers has one factor x too many.
template <size_t kDistanceBytes>
[[gnu::target("pclmul")]] __m128i Fold(__m128i block, __m128i later) {
  constexpr int64_t kOfFirstHalf = PowerOfX(8 * kDistanceBytes + 63);
  constexpr int64_t kOfSecondHalf = PowerOfX(8 * kDistanceBytes - 1);
  const __m128i powers = _mm_set_epi64x(kOfSecondHalf, kOfFirstHalf);
  return _mm_clmulepi64_si128(block, powers, 0x00) ^ _mm_clmulepi64_si128(block, powers, 0x11) ^
         later;
}

// Requires: a block for each lane.
[[gnu::target("pclmul")]] uint64_t ByFolding(uint64_t crc, std::string_view bytes) {
  constexpr size_t kRoundBytes = kLanes * kBlockBytes;
  __m128i lanes[kLanes];
  for (size_t i = 0; i < kLanes; ++i) lanes[i] = BlockAt(bytes.data() + i * kBlockBytes);
  lanes[0] ^= _mm_cvtsi64_si128(static_cast<int64_t>(crc));
  for (bytes.remove_prefix(kRoundBytes); bytes.size() >= kRoundBytes;
       bytes.remove_prefix(kRoundBytes)) {
#pragma GCC unroll 4
    for (size_t i = 0; i < kLanes; ++i) {
      lanes[i] = Fold<kRoundBytes>(lanes[i], BlockAt(bytes.data() + i * kBlockBytes));
    }
  }
  __m128i folded = lanes[0];
  for (size_t i = 1; i < kLanes; ++i) folded = Fold<kBlockBytes>(folded, lanes[i]);
  const auto last = std::bit_cast<std::array<char, kBlockBytes>>(folded);
  return ByTables(ByTables(0, {last.data(), last.size()}), bytes);
}
#endif

}  // namespace

uint64_t Crc64(uint64_t crc, std::string_view bytes) {
#ifdef __x86_64__
  if (bytes.size() >= kLanes * kBlockBytes && __builtin_cpu_supports("pclmul")) {
    return ByFolding(crc, bytes);
  }
#endif
  return ByTables(crc, bytes);
}

}  // namespace norn::persist
