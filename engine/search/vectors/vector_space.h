#pragma once
// VectorSpace: how the vectors of one field are stored and compared.
//
// A graph depends on the last bit of every distance, so all instruction sets add in one order: element i goes to partial sum i % 32,
// products are rounded before they are added, and the sums are folded in halves (16, 8, 4, 2, 1).

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/vectors/compact_form.h"

namespace norn::search {

// kL2 is the sum of squares, without the root. The others are 1 minus the (normalized) inner product.
enum class Metric : uint8_t { kL2, kIp, kCosine };
inline constexpr std::string_view kMetricNames[] = {"L2", "IP", "COSINE"};

// kFloat64 is stored and compared as kFloat32.
enum class Element : uint8_t { kFloat32, kFloat64, kFloat16, kBFloat16, kInt8, kUint8 };
inline constexpr std::string_view kElementNames[] = {"FLOAT32",  "FLOAT64", "FLOAT16",
                                                     "BFLOAT16", "INT8",    "UINT8"};

// kBaseline is SSE2 on x86-64, and what the compiler has elsewhere.
enum class Simd : uint8_t { kScalar, kBaseline, kAvx2, kAvx512 };
// Returns those that this processor has, the fastest last.
std::vector<Simd> AvailableSimd();

// A stored vector: its elements, padded with zeros to a multiple of 16, and the factor that normalizes it.
struct VectorRef {
  const char* elements = nullptr;
  float inverse_norm = 1;
};

class VectorSpace {
 public:
  VectorSpace(Element element, uint32_t dimensions, Metric metric);
  VectorSpace(Element element, uint32_t dimensions, Metric metric, Simd simd);

  // The size of a vector as clients send it, and as it is stored.
  size_t blob_bytes() const;
  size_t stored_bytes() const { return stored_bytes_; }
  Metric metric() const { return metric_; }

  // Both return the stored form; nullopt if the length is wrong, or an element is not finite or out of the type's range.
  std::optional<std::string> FromBlob(std::string_view blob) const;
  std::optional<std::string> FromNumbers(std::span<const double> numbers) const;

  // `stored` must outlive the result.
  VectorRef Ref(std::string_view stored) const;

  // Returns the space of compact forms of these vectors, whose distances are estimates. FromBlob and FromNumbers do not apply to it.
  VectorSpace Compact() const;
  bool is_compact() const { return compact_.has_value(); }
  // Requires is_compact().
  const CompactForm& compact_form() const { return *compact_; }
  // Both return a form in Compact() of a vector that is stored in this space: to keep, and as the first argument of Distance.
  std::string Compress(std::string_view stored) const;
  std::string CompressProbe(std::string_view stored) const;
  // Returns how far the true distance may be from the estimate. Requires is_compact().
  float ErrorOf(VectorRef a, VectorRef b, float distance) const {
    return compact_->ErrorOf(a.elements, b.elements, distance);
  }

  // Never NaN: a sum that overflows in both directions is infinitely far.
  float Distance(VectorRef a, VectorRef b) const {
    if (compact_) return compact_->Distance(a.elements, b.elements);
    const float sum = kernel_(a.elements, b.elements, padded_);
    const float distance =
        metric_ == Metric::kL2 ? sum : 1 - sum * (a.inverse_norm * b.inverse_norm);
    return distance == distance ? distance : __builtin_inff();
  }

 private:
  using Kernel = float (*)(const char* a, const char* b, size_t elements);

  // Scales a vector whose squared length is beyond floats by a power of two, if only its direction counts.
  std::string WithinRange(std::string stored) const;
  CompactForm FormOfCompact() const;
  // Returns the elements, which are normalized for kCosine.
  std::vector<float> ElementsOf(std::string_view stored) const;

  Element element_;
  Metric metric_;
  uint32_t dimensions_;
  size_t padded_;
  size_t stored_bytes_;
  Kernel kernel_;
  Simd simd_;
  std::optional<CompactForm> compact_;
};

}  // namespace norn::search
