#include "engine/compression/substring_filter.h"

#include <algorithm>
#include <bit>
#include <cstring>

namespace norn::compression {
namespace {

constexpr size_t kSubstringBytes = sizeof(uint64_t);
constexpr int kWordIndexBits = 12;

uint32_t HashAt(const char* bytes) {
  uint64_t substring = 0;
  std::memcpy(&substring, bytes, kSubstringBytes);
  return static_cast<uint32_t>((substring ^ substring >> 29) * 0x9e3779b97f4a7c15 >> 32);
}

size_t WordOf(uint32_t hash) { return hash >> (32 - kWordIndexBits); }
uint64_t BitsOf(uint32_t hash) {
  return uint64_t{1} << (hash >> 14) % 64 | uint64_t{1} << (hash >> 8) % 64;
}

}  // namespace

SubstringProbes::SubstringProbes(std::string_view value) {
  std::array<char, kSubstringBytes> padded = {};
  if (value.size() < kSubstringBytes) {
    std::ranges::copy(value, padded.begin());
    value = {padded.data(), padded.size()};
  }
  const size_t last = value.size() - kSubstringBytes;
  for (size_t i = 0; i < kCount; ++i)
    hashes[i] = HashAt(value.data() + last * (2 * i + 1) / (2 * kCount));
}

SubstringFilter::SubstringFilter(std::string_view text) : words_(size_t{1} << kWordIndexBits) {
  for (size_t at = 0; at + kSubstringBytes <= text.size(); ++at) {
    const uint32_t hash = HashAt(text.data() + at);
    words_[WordOf(hash)] |= BitsOf(hash);
  }
  uint64_t pairs = 0;
  for (const uint64_t word : words_) {
    const auto bits = static_cast<uint64_t>(std::popcount(word));
    pairs += bits * bits;
  }
  false_percent_ = std::min(static_cast<int>(pairs * 100 / (words_.size() * 64 * 64)), 99);
}

int SubstringFilter::MatchPercent(const SubstringProbes& probes) const {
  size_t hits = 0;
  for (const uint32_t hash : probes.hashes)
    hits += (~words_[WordOf(hash)] & BitsOf(hash)) == 0 ? 1 : 0;
  const auto percent = static_cast<int>(hits * 100 / SubstringProbes::kCount);
  return std::max(percent - false_percent_, 0) * 100 / (100 - false_percent_);
}

}  // namespace norn::compression
