#include "engine/search/vectors/vector_space.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cfloat>
#include <cmath>
#include <cstring>
#include <utility>

#include "engine/base/check.h"

namespace norn::search {
namespace {

constexpr size_t kBlock = 16;  // elements
constexpr size_t kSums = 2 * kBlock;

constexpr size_t StoredBytesOf(Element element) {
  if (element == Element::kInt8 || element == Element::kUint8) return 1;
  return element == Element::kFloat16 || element == Element::kBFloat16 ? 2 : 4;
}

template <typename T>
T LoadAs(const char* at) {
  T value;
  std::memcpy(&value, at, sizeof(value));
  return value;
}

// Converts one element. A half's bits, moved into a float, are 2^112 too small; that also holds for subnormal ones.
float ElementAt(Element element, const char* at) {
  switch (element) {
    case Element::kFloat16: {
      const uint32_t bits = LoadAs<uint16_t>(at);
      return std::bit_cast<float>((bits & 0x8000) << 16 | (bits & 0x7fff) << 13) * 0x1p112f;
    }
    case Element::kBFloat16:
      return std::bit_cast<float>(uint32_t{LoadAs<uint16_t>(at)} << 16);
    case Element::kInt8:
      return LoadAs<int8_t>(at);
    case Element::kUint8:
      return LoadAs<uint8_t>(at);
    default:
      return LoadAs<float>(at);
  }
}

template <Element kElement, bool kL2>
float ScalarSum(const char* a, const char* b, size_t elements) {
  float sums[kSums] = {};
  for (size_t i = 0; i < elements; ++i) {
    const float x = ElementAt(kElement, a + i * StoredBytesOf(kElement));
    const float y = ElementAt(kElement, b + i * StoredBytesOf(kElement));
    sums[i % kSums] += kL2 ? (x - y) * (x - y) : x * y;
  }
  for (size_t half = kBlock; half > 0; half /= 2) {
    for (size_t i = 0; i < half; ++i) sums[i] += sums[i + half];
  }
  return sums[0];
}

template <typename T, size_t kLanes>
struct Lanes {
  typedef T Type __attribute__((vector_size(sizeof(T) * kLanes)));
};

// Vectors go by pointer: by value, their calling convention would depend on the instruction set.
template <Element kElement, size_t kLanes, typename Floats>
[[gnu::always_inline]] inline void LoadLanes(const char* at, Floats* out) {
  using Ints = typename Lanes<int32_t, kLanes>::Type;
  using Words = typename Lanes<uint32_t, kLanes>::Type;
  if constexpr (StoredBytesOf(kElement) == 4) {
    std::memcpy(out, at, sizeof(*out));
  } else if constexpr (StoredBytesOf(kElement) == 2) {
    typename Lanes<uint16_t, kLanes>::Type halves;
    std::memcpy(&halves, at, sizeof(halves));
    Words bits = __builtin_convertvector(halves, Words);
    bits =
        kElement == Element::kBFloat16 ? bits << 16 : (bits & 0x8000) << 16 | (bits & 0x7fff) << 13;
    std::memcpy(out, &bits, sizeof(*out));
    if constexpr (kElement == Element::kFloat16) *out *= 0x1p112f;
  } else {
    using Byte = std::conditional_t<kElement == Element::kInt8, int8_t, uint8_t>;
    using Shorts = typename Lanes<int16_t, kLanes>::Type;
    typename Lanes<Byte, kLanes>::Type bytes;
    std::memcpy(&bytes, at, sizeof(bytes));
    // One widening at a time, or gcc converts lane by lane.
    const Shorts shorts = __builtin_convertvector(bytes, Shorts);
    const Ints ints = __builtin_convertvector(shorts, Ints);
    *out = __builtin_convertvector(ints, Floats);
  }
}

template <Element kElement, bool kL2, size_t kLanes, typename Floats>
[[gnu::always_inline]] inline void AddBlock(const char* a, const char* b, Floats* sums) {
#pragma GCC unroll 4
  for (size_t i = 0; i < kBlock / kLanes; ++i) {
    Floats x, y;
    LoadLanes<kElement, kLanes>(a + i * kLanes * StoredBytesOf(kElement), &x);
    LoadLanes<kElement, kLanes>(b + i * kLanes * StoredBytesOf(kElement), &y);
    if constexpr (kL2) {
      sums[i] += (x - y) * (x - y);
    } else {
      sums[i] += x * y;
    }
  }
}

template <Element kElement, bool kL2, size_t kLanes>
[[gnu::always_inline]] inline float SimdSum(const char* a, const char* b, size_t elements) {
  using Floats = typename Lanes<float, kLanes>::Type;
  using Four = Lanes<float, 4>::Type;
  constexpr size_t kRegisters = kBlock / kLanes;
  constexpr size_t kBytes = kBlock * StoredBytesOf(kElement);
  Floats even[kRegisters] = {};
  Floats odd[kRegisters] = {};
  for (; elements >= kSums; elements -= kSums, a += 2 * kBytes, b += 2 * kBytes) {
    AddBlock<kElement, kL2, kLanes>(a, b, even);
    AddBlock<kElement, kL2, kLanes>(a + kBytes, b + kBytes, odd);
  }
  if (elements > 0) AddBlock<kElement, kL2, kLanes>(a, b, even);
  Floats folded[kRegisters];
#pragma GCC unroll 4
  for (size_t i = 0; i < kRegisters; ++i) folded[i] = even[i] + odd[i];
  Four quarters[4];
  std::memcpy(quarters, folded, sizeof(quarters));
  const Four four = (quarters[0] + quarters[2]) + (quarters[1] + quarters[3]);
  return (four[0] + four[2]) + (four[1] + four[3]);
}

template <Element kElement, bool kL2>
float BaselineSum(const char* a, const char* b, size_t elements) {
  return SimdSum<kElement, kL2, 4>(a, b, elements);
}

#ifdef __x86_64__
template <Element kElement, bool kL2>
[[gnu::target("avx2")]] float Avx2Sum(const char* a, const char* b, size_t elements) {
  return SimdSum<kElement, kL2, 8>(a, b, elements);
}

template <Element kElement, bool kL2>
[[gnu::target("avx512f")]] float Avx512Sum(const char* a, const char* b, size_t elements) {
  return SimdSum<kElement, kL2, 16>(a, b, elements);
}
#endif

using SumKernel = float (*)(const char*, const char*, size_t);

template <Element kElement, bool kL2>
SumKernel KernelOfSimd(Simd simd) {
#ifdef __x86_64__
  if (simd == Simd::kAvx512) return Avx512Sum<kElement, kL2>;
  if (simd == Simd::kAvx2) return Avx2Sum<kElement, kL2>;
#endif
  return simd == Simd::kScalar ? ScalarSum<kElement, kL2> : BaselineSum<kElement, kL2>;
}

template <bool kL2>
SumKernel KernelOf(Element element, Simd simd) {
  switch (element) {
    case Element::kFloat16:
      return KernelOfSimd<Element::kFloat16, kL2>(simd);
    case Element::kBFloat16:
      return KernelOfSimd<Element::kBFloat16, kL2>(simd);
    case Element::kInt8:
      return KernelOfSimd<Element::kInt8, kL2>(simd);
    case Element::kUint8:
      return KernelOfSimd<Element::kUint8, kL2>(simd);
    default:
      return KernelOfSimd<Element::kFloat32, kL2>(simd);
  }
}

Simd BestSimd() {
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx512f")) return Simd::kAvx512;
  if (__builtin_cpu_supports("avx2")) return Simd::kAvx2;
#endif
  return Simd::kBaseline;
}

// Drops the low bits, rounding to the nearest and ties to even.
uint32_t RoundOff(uint32_t bits, int dropped) {
  return (bits + (1u << (dropped - 1)) - 1 + (bits >> dropped & 1)) >> dropped;
}

// Writes `number` as one element. Returns false if it does not fit.
bool StoreElement(Element element, double number, char* at) {
  if (!(std::fabs(number) <= FLT_MAX)) return false;
  const auto value = static_cast<float>(number);
  if (StoredBytesOf(element) == 4) {
    std::memcpy(at, &value, sizeof(value));
    return true;
  }
  if (StoredBytesOf(element) == 1) {
    const double min = element == Element::kInt8 ? -128 : 0;
    if (number < min || number > min + 255 || number != std::floor(number)) return false;
    *at = static_cast<char>(static_cast<int>(number));
    return true;
  }
  const bool half = element == Element::kFloat16;
  const float scaled = std::fabs(value) * (half ? 0x1p-112f : 1.0f);
  const uint32_t magnitude = RoundOff(std::bit_cast<uint32_t>(scaled), half ? 13 : 16);
  const auto bits = static_cast<uint16_t>(magnitude | (std::signbit(value) ? 0x8000 : 0));
  std::memcpy(at, &bits, sizeof(bits));
  return magnitude < (half ? 0x7c00u : 0x7f80u);
}

// Looks for an exponent of all ones: infinity or NaN. Requires whole blocks.
template <typename Bits>
bool AllFinite(std::string_view stored, Bits exponent) {
  using Signed = std::make_signed_t<Bits>;
  typename Lanes<Signed, 16 / sizeof(Bits)>::Type found = {}, bits;
  for (size_t at = 0; at < stored.size(); at += sizeof(bits)) {
    std::memcpy(&bits, stored.data() + at, sizeof(bits));
    found |= (bits & static_cast<Signed>(exponent)) == static_cast<Signed>(exponent);
  }
  const auto words = std::bit_cast<std::array<uint64_t, 2>>(found);
  return (words[0] | words[1]) == 0;
}

}  // namespace

std::vector<Simd> AvailableSimd() {
  std::vector<Simd> all;
  for (const Simd simd : {Simd::kScalar, Simd::kBaseline, Simd::kAvx2, Simd::kAvx512}) {
    if (simd <= BestSimd()) all.push_back(simd);
  }
  return all;
}

VectorSpace::VectorSpace(Element element, uint32_t dimensions, Metric metric)
    : VectorSpace(element, dimensions, metric, BestSimd()) {}

VectorSpace::VectorSpace(Element element, uint32_t dimensions, Metric metric, Simd simd)
    : element_(element),
      metric_(metric),
      dimensions_(dimensions),
      padded_((dimensions + kBlock - 1) / kBlock * kBlock),
      stored_bytes_(padded_ * StoredBytesOf(element)),
      kernel_(metric == Metric::kL2 ? KernelOf<true>(element, simd)
                                    : KernelOf<false>(element, simd)),
      simd_(simd) {}

CompactForm VectorSpace::FormOfCompact() const {
  return {dimensions_, metric_ == Metric::kL2, /*packed=*/StoredBytesOf(element_) == 1, simd_};
}

VectorSpace VectorSpace::Compact() const {
  VectorSpace space = *this;
  space.stored_bytes_ = space.compact_.emplace(FormOfCompact()).bytes();
  return space;
}

std::string VectorSpace::Compress(std::string_view stored) const {
  return FormOfCompact().Of(ElementsOf(stored));
}

std::string VectorSpace::CompressProbe(std::string_view stored) const {
  return FormOfCompact().ProbeOf(ElementsOf(stored));
}

std::vector<float> VectorSpace::ElementsOf(std::string_view stored) const {
  const float inverse_norm = Ref(stored).inverse_norm;
  const size_t element_bytes = StoredBytesOf(element_);
  std::vector<float> elements(dimensions_);
  if (element_bytes == sizeof(float)) {
    std::memcpy(elements.data(), stored.data(), dimensions_ * sizeof(float));
  } else {
    for (size_t i = 0; i < dimensions_; ++i) {
      elements[i] = ElementAt(element_, stored.data() + i * element_bytes);
    }
  }
  if (metric_ == Metric::kCosine) {
    for (float& element : elements) element *= inverse_norm;
  }
  return elements;
}

size_t VectorSpace::blob_bytes() const {
  return dimensions_ * (element_ == Element::kFloat64 ? sizeof(double) : StoredBytesOf(element_));
}

std::optional<std::string> VectorSpace::FromBlob(std::string_view blob) const {
  if (blob.size() != blob_bytes()) return std::nullopt;
  if (element_ == Element::kFloat64) {
    std::vector<double> numbers(dimensions_);
    std::memcpy(numbers.data(), blob.data(), blob.size());
    return FromNumbers(numbers);
  }
  std::string stored;
  stored.reserve(stored_bytes_);
  stored.append(blob).resize(stored_bytes_);
  if (element_ == Element::kFloat32 && !AllFinite<uint32_t>(stored, 0x7f800000))
    return std::nullopt;
  if (element_ == Element::kFloat16 && !AllFinite<uint16_t>(stored, 0x7c00)) return std::nullopt;
  if (element_ == Element::kBFloat16 && !AllFinite<uint16_t>(stored, 0x7f80)) return std::nullopt;
  return WithinRange(std::move(stored));
}

std::optional<std::string> VectorSpace::FromNumbers(std::span<const double> numbers) const {
  if (numbers.size() != dimensions_) return std::nullopt;
  std::string stored(stored_bytes_, '\0');
  for (size_t i = 0; i < numbers.size(); ++i) {
    if (!StoreElement(element_, numbers[i], &stored[i * StoredBytesOf(element_)])) {
      return std::nullopt;
    }
  }
  return WithinRange(std::move(stored));
}

std::string VectorSpace::WithinRange(std::string stored) const {
  if (metric_ != Metric::kCosine) return stored;
  const float square = kernel_(stored.data(), stored.data(), padded_);
  if (square >= 0x1p-100f && square <= 0x1p100f) return stored;
  const size_t bytes = StoredBytesOf(element_);
  float largest = 0;
  for (size_t i = 0; i < dimensions_; ++i) {
    largest = std::max(largest, std::fabs(ElementAt(element_, &stored[i * bytes])));
  }
  for (size_t i = 0; largest > 0 && i < dimensions_; ++i) {
    char* const at = &stored[i * bytes];
    StoreElement(element_, std::ldexp(double{ElementAt(element_, at)}, -std::ilogb(largest)), at);
  }
  return stored;
}

VectorRef VectorSpace::Ref(std::string_view stored) const {
  if (compact_) return {stored.data()};
  CHECK(stored.size() == stored_bytes_);
  if (metric_ != Metric::kCosine) return {stored.data()};
  const float square = kernel_(stored.data(), stored.data(), padded_);
  return {stored.data(), square > 0 ? 1 / std::sqrt(square) : 1};
}

}  // namespace norn::search
