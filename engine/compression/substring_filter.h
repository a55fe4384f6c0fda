#pragma once
// A Bloom filter of a text's 8-byte substrings. A few lookups estimate how much of a value the text contains, in a small part of the
// time that compressing it would take.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace norn::compression {

// The hashes of substrings that are spread evenly over a value.
struct SubstringProbes {
  static constexpr size_t kCount = 32;

  explicit SubstringProbes(std::string_view value);

  std::array<uint32_t, kCount> hashes;
};

class SubstringFilter {
 public:
  // Suits texts of up to about 64 KiB.
  explicit SubstringFilter(std::string_view text);

  // Returns 0 to 100, corrected for false positives.
  int MatchPercent(const SubstringProbes& probes) const;
  size_t UsedBytes() const { return words_.size() * sizeof(uint64_t); }

 private:
  std::vector<uint64_t> words_;
  int false_percent_ = 0;
};

}  // namespace norn::compression
