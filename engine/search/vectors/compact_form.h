#pragma once
// CompactForm: a vector in 8 or 4 bits an element, from which distances can be estimated within known bounds.
//
//   | offset | scale | error | sum of codes | squared length | codes, padded with zeros to a multiple of 32 |
//
// Element i stands for offset + scale * code i, with codes from -127 to 127 spread over the vector's own range. `error` is the distance
// between that and the original. Products of codes are summed as integers, so every instruction set gives the same result.
//
// A packed form, for vectors of bytes, has codes from 0 to 15. Byte i of each 32 holds codes i and i + 32 of 64. The vector of a query,
// the probe, always has 8 bits, so that only one side of a distance is coarse.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace norn::search {

enum class Simd : uint8_t;

class CompactForm {
 public:
  // Distances are sums of squares if `l2`, else 1 minus the product.
  CompactForm(uint32_t dimensions, bool l2, bool packed, Simd simd);
  CompactForm AsL2() const;

  size_t bytes() const;
  // Both require finite elements, as many as there are dimensions.
  std::string Of(std::span<const float> elements) const;
  std::string ProbeOf(std::span<const float> elements) const;
  // Returns the probe that stands for the same elements as a result of Of.
  std::string Unpacked(const char* compact) const;

  // Takes two results of Of. In the other functions, `a` is a probe.
  float Between(const char* a, const char* b) const;
  float Distance(const char* a, const char* b) const;
  // Writes the distance from `a` to each of `others`. Faster than one by one, with the same results.
  void Distances(const char* a, std::span<const char* const> others, float* distances) const;
  // Returns how far the distance of the originals may be from `distance`, which is that of `a` and `b`.
  float ErrorOf(const char* a, const char* b, float distance) const;

 private:
  using Product = int32_t (*)(const char* a, const char* b, size_t codes);

  float DistanceBy(Product product, const char* a, const char* b) const;

  Product of_probes_;
  Product with_probe_;
  Product between_;
  bool avx2_ = false;
  bool packed_;
  uint32_t dimensions_;
  uint32_t padded_;
  bool l2_;
};

}  // namespace norn::search
