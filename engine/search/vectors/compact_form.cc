#include "engine/search/vectors/compact_form.h"

#ifdef __x86_64__
#include <immintrin.h>
#endif

#include <algorithm>
#include <cmath>
#include <cstring>
#include <numeric>
#include <utility>

#include "engine/search/vectors/vector_space.h"

namespace norn::search {
namespace {

constexpr uint32_t kCodeBlock = 32;
constexpr int kCodeMax = 127;
constexpr int kPackedCodeMax = 15;
// Covers the rounding of the exact distance, which is summed in floats.
constexpr double kRoundingShare = 1e-4;
// Covers the rounding of an element on its way to a code, in units of the scale.
constexpr double kCodeRounding = 1e-4;
// The inverse of a smaller scale may not fit into a float.
constexpr double kScaleMin = 1e-37;

struct CompactHead {
  double offset;
  float scale;
  float error;
  double sum;
  double square;
};
static_assert(sizeof(CompactHead) == kCodeBlock);

CompactHead HeadOf(const char* compact) {
  CompactHead head;
  std::memcpy(&head, compact, sizeof(head));
  return head;
}

// Works for one pair and for vectors of pairs. Doubles keep the digits that are left when the squared lengths cancel.
template <typename Doubles>
[[gnu::always_inline]] inline void Estimate(const CompactHead& x, const Doubles (&y)[4],
                                            double dimensions, bool l2, Doubles* product) {
  const auto& [offset, scale, sum, square] = y;
  *product = dimensions * (x.offset * offset) + (x.offset * sum + offset * x.sum) +
             double{x.scale} * scale * *product;
  const Doubles squares = x.square + square - 2 * *product;
  *product = l2 ? (squares < 0 ? Doubles{} : squares) : 1 - *product;
}

// Calls `use` with each block of elements and its position. The last block is filled up with `filler`.
template <typename Use>
void ForEachCodeBlock(std::span<const float> elements, float filler, Use use) {
  size_t at = 0;
  for (; at + kCodeBlock <= elements.size(); at += kCodeBlock) use(&elements[at], at);
  if (at == elements.size()) return;
  float last[kCodeBlock];
  std::fill_n(last, kCodeBlock, filler);
  std::copy(&elements[at], elements.data() + elements.size(), last);
  use(last, at);
}

// Returns the lowest and the highest element. The loops of fixed length here and in Of compile to SIMD.
std::pair<float, float> RangeOfElements(std::span<const float> elements) {
  float low[kCodeBlock], high[kCodeBlock];
  std::fill_n(low, kCodeBlock, elements[0]);
  std::fill_n(high, kCodeBlock, elements[0]);
  ForEachCodeBlock(elements, elements[0], [&](const float* block, size_t) {
    for (size_t i = 0; i < kCodeBlock; ++i) {
      low[i] = block[i] < low[i] ? block[i] : low[i];
      high[i] = block[i] > high[i] ? block[i] : high[i];
    }
  });
  return {*std::min_element(low, low + kCodeBlock), *std::max_element(high, high + kCodeBlock)};
}

int32_t ScalarProduct(const char* a, const char* b, size_t codes) {
  int32_t sum = 0;
  for (size_t i = 0; i < codes; ++i) sum += static_cast<int8_t>(a[i]) * static_cast<int8_t>(b[i]);
  return sum;
}

// Returns code `at` of the 64 in a block, which has 32 bytes if it is packed.
template <bool kPacked>
int CodeInBlock(const char* block, size_t at) {
  if constexpr (!kPacked) return static_cast<int8_t>(block[at]);
  return static_cast<uint8_t>(block[at % kCodeBlock]) >> at / kCodeBlock * 4 & kPackedCodeMax;
}

// `b` is packed.
template <bool kBothPacked>
int32_t PackedProduct(const char* a, const char* b, size_t codes) {
  int32_t sum = 0;
  for (size_t at = 0; at < codes / 2; at += kCodeBlock) {
    const char* const x = a + (kBothPacked ? at : 2 * at);
    for (size_t i = 0; i < kCodeBlock; ++i) {
      sum +=
          CodeInBlock<kBothPacked>(x, i) * CodeInBlock<true>(b + at, i) +
          CodeInBlock<kBothPacked>(x, i + kCodeBlock) * CodeInBlock<true>(b + at, i + kCodeBlock);
    }
  }
  return sum;
}

#ifdef __x86_64__

[[gnu::always_inline]] inline int32_t FoldFour(__m128i sums) {
  sums = _mm_add_epi32(sums, _mm_srli_si128(sums, 8));
  return _mm_cvtsi128_si32(_mm_add_epi32(sums, _mm_srli_si128(sums, 4)));
}

// Multiplies the odd and the even bytes, each widened in its place.
int32_t Sse2Product(const char* a, const char* b, size_t codes) {
  __m128i sums = _mm_setzero_si128();
  for (size_t i = 0; i < codes; i += sizeof(sums)) {
    __m128i x, y;
    std::memcpy(&x, a + i, sizeof(x));
    std::memcpy(&y, b + i, sizeof(y));
    const __m128i odd = _mm_madd_epi16(_mm_srai_epi16(x, 8), _mm_srai_epi16(y, 8));
    const __m128i even = _mm_madd_epi16(_mm_srai_epi16(_mm_slli_epi16(x, 8), 8),
                                        _mm_srai_epi16(_mm_slli_epi16(y, 8), 8));
    sums = _mm_add_epi32(sums, _mm_add_epi32(odd, even));
  }
  return FoldFour(sums);
}

// The instruction wants one unsigned operand, so x's signs move to y. Two products of codes fit into 16 bits.
[[gnu::target("avx2"), gnu::always_inline]] inline __m256i AddProducts(__m256i sums, const char* a,
                                                                       const char* b) {
  __m256i x, y;
  std::memcpy(&x, a, sizeof(x));
  std::memcpy(&y, b, sizeof(y));
  const __m256i pairs = _mm256_maddubs_epi16(_mm256_abs_epi8(x), _mm256_sign_epi8(y, x));
  return _mm256_add_epi32(sums, _mm256_madd_epi16(pairs, _mm256_set1_epi16(1)));
}

// Adds the products of 64 codes. `b` is packed, so its codes are unsigned already.
template <bool kBothPacked>
[[gnu::target("avx2"), gnu::always_inline]] inline __m256i AddPackedProducts(__m256i sums,
                                                                             const char* a,
                                                                             const char* b) {
  const __m256i mask = _mm256_set1_epi8(kPackedCodeMax);
  __m256i low, high, y;
  std::memcpy(&low, a, sizeof(low));
  std::memcpy(&y, b, sizeof(y));
  if constexpr (kBothPacked) {
    high = _mm256_srli_epi16(low, 4) & mask;
    low &= mask;
  } else {
    std::memcpy(&high, a + sizeof(low), sizeof(high));
  }
  const __m256i pairs =
      _mm256_add_epi16(_mm256_maddubs_epi16(y & mask, low),
                       _mm256_maddubs_epi16(_mm256_srli_epi16(y, 4) & mask, high));
  return _mm256_add_epi32(sums, _mm256_madd_epi16(pairs, _mm256_set1_epi16(1)));
}

[[gnu::target("avx2"), gnu::always_inline]] inline __m128i FoldHalves(__m256i sums) {
  return _mm_add_epi32(_mm256_castsi256_si128(sums), _mm256_extracti128_si256(sums, 1));
}

[[gnu::target("avx2")]] int32_t Avx2Product(const char* a, const char* b, size_t codes) {
  __m256i sums = _mm256_setzero_si256();
  for (size_t i = 0; i < codes; i += sizeof(sums)) sums = AddProducts(sums, a + i, b + i);
  return FoldFour(FoldHalves(sums));
}

template <bool kBothPacked>
[[gnu::target("avx2")]] int32_t Avx2PackedProduct(const char* a, const char* b, size_t codes) {
  __m256i sums = _mm256_setzero_si256();
  for (size_t at = 0; at < codes / 2; at += sizeof(sums)) {
    sums = AddPackedProducts<kBothPacked>(sums, a + (kBothPacked ? at : 2 * at), b + at);
  }
  return FoldFour(FoldHalves(sums));
}

// Compares four vectors at a time: their loads overlap, and they share the folding and the estimate.
template <bool kPacked>
[[gnu::target("avx2")]] void Avx2Distances(const char* a, std::span<const char* const> others,
                                           size_t bytes, double dimensions, bool l2,
                                           float* distances) {
  const CompactHead x = HeadOf(a);
  for (size_t at = 0; at < others.size(); at += 4) {
    const char* b[4];
    __m256i sums[4];
    __m256d heads[4];
#pragma GCC unroll 4
    for (size_t i = 0; i < 4; ++i) {
      b[i] = others[std::min(at + i, others.size() - 1)];
      sums[i] = _mm256_setzero_si256();
      std::memcpy(&heads[i], b[i], sizeof(x));
    }
    for (size_t offset = sizeof(x); offset < bytes; offset += kCodeBlock) {
#pragma GCC unroll 4
      for (size_t i = 0; i < 4; ++i) {
        sums[i] = kPacked
                      ? AddPackedProducts<false>(sums[i], a + 2 * offset - sizeof(x), b[i] + offset)
                      : AddProducts(sums[i], a + offset, b[i] + offset);
      }
    }
    __m256d four = _mm256_cvtepi32_pd(FoldHalves(_mm256_hadd_epi32(
        _mm256_hadd_epi32(sums[0], sums[1]), _mm256_hadd_epi32(sums[2], sums[3]))));
    // Transposes the heads. The scale is the first float of their second word.
    const __m256d even[] = {_mm256_unpacklo_pd(heads[0], heads[1]),
                            _mm256_unpacklo_pd(heads[2], heads[3])};
    const __m256d odd[] = {_mm256_unpackhi_pd(heads[0], heads[1]),
                           _mm256_unpackhi_pd(heads[2], heads[3])};
    const __m128 scales = _mm_shuffle_ps(_mm_castpd_ps(_mm256_castpd256_pd128(odd[0])),
                                         _mm_castpd_ps(_mm256_castpd256_pd128(odd[1])), 0x88);
    const __m256d y[] = {_mm256_permute2f128_pd(even[0], even[1], 0x20), _mm256_cvtps_pd(scales),
                         _mm256_permute2f128_pd(even[0], even[1], 0x31),
                         _mm256_permute2f128_pd(odd[0], odd[1], 0x31)};
    Estimate(x, y, dimensions, l2, &four);
    const __m128i wanted = _mm_cmplt_epi32(_mm_setr_epi32(0, 1, 2, 3),
                                           _mm_set1_epi32(static_cast<int>(others.size() - at)));
    _mm_maskstore_ps(distances + at, wanted, _mm256_cvtpd_ps(four));
  }
}
#endif

}  // namespace

CompactForm::CompactForm(uint32_t dimensions, bool l2, bool packed, [[maybe_unused]] Simd simd)
    : of_probes_(ScalarProduct),
      with_probe_(PackedProduct<false>),
      between_(PackedProduct<true>),
      packed_(packed),
      dimensions_(dimensions),
      l2_(l2) {
  const uint32_t block = packed ? 2 * kCodeBlock : kCodeBlock;
  padded_ = (dimensions + block - 1) / block * block;
#ifdef __x86_64__
  avx2_ = simd >= Simd::kAvx2;
  if (simd != Simd::kScalar) of_probes_ = avx2_ ? Avx2Product : Sse2Product;
  if (avx2_) {
    with_probe_ = Avx2PackedProduct<false>;
    between_ = Avx2PackedProduct<true>;
  }
#endif
  if (!packed) with_probe_ = between_ = of_probes_;
}

CompactForm CompactForm::AsL2() const {
  CompactForm form = *this;
  form.l2_ = true;
  return form;
}

size_t CompactForm::bytes() const {
  return sizeof(CompactHead) + (packed_ ? padded_ / 2 : padded_);
}

std::string CompactForm::Of(std::span<const float> elements) const {
  if (!packed_) return ProbeOf(elements);
  const std::pair<float, float> range = RangeOfElements(elements);
  CompactHead head{};
  head.offset = range.first;
  head.scale =
      static_cast<float>(std::max((range.second - head.offset) / kPackedCodeMax, kScaleMin));
  const double scale = head.scale;
  std::string compact(bytes(), '\0');
  double errors = 0;
  for (size_t i = 0; i < elements.size(); ++i) {
    const double above = elements[i] - head.offset;
    const int code = std::min(static_cast<int>(std::floor(above / scale + 0.5)), kPackedCodeMax);
    char& byte = compact[sizeof(head) + i / kCodeBlock / 2 * kCodeBlock + i % kCodeBlock];
    byte = static_cast<char>(byte | code << i / kCodeBlock % 2 * 4);
    const double kept = scale * code;
    errors += (above - kept) * (above - kept);
    head.sum += kept;
    head.square += (head.offset + kept) * (head.offset + kept);
  }
  head.error =
      static_cast<float>(std::sqrt(errors) + scale * kCodeRounding * std::sqrt(dimensions_));
  std::memcpy(compact.data(), &head, sizeof(head));
  return compact;
}

std::string CompactForm::ProbeOf(std::span<const float> elements) const {
  const std::pair<float, float> range = RangeOfElements(elements);
  const auto offset = static_cast<float>((double{range.first} + range.second) / 2);
  const double reach = std::max(double{range.second} - offset, double{offset} - range.first);
  CompactHead head{};
  head.offset = offset;
  head.scale = static_cast<float>(std::max(reach / kCodeMax, kScaleMin));
  const float inverse = 1 / head.scale;
  std::string compact(sizeof(head) + padded_, '\0');
  char* const codes = compact.data() + sizeof(head);
  int32_t sum = 0;
  float errors[kCodeBlock] = {};
  ForEachCodeBlock(elements, offset, [&](const float* block, size_t at) {
    int8_t rounded[kCodeBlock];
    for (size_t i = 0; i < kCodeBlock; ++i) {
      const float exact = (block[i] - offset) * inverse;
      const int code = static_cast<int>(exact + (kCodeMax + 0.5f)) - kCodeMax;
      rounded[i] = static_cast<int8_t>(code);
      sum += code;
      errors[i] += (exact - static_cast<float>(code)) * (exact - static_cast<float>(code));
    }
    std::memcpy(codes + at, rounded, sizeof(rounded));
  });
  const double scale = head.scale;
  const double error = std::sqrt(std::accumulate(errors, errors + kCodeBlock, 0.0));
  head.error = static_cast<float>(scale * (error + kCodeRounding * std::sqrt(dimensions_)));
  head.sum = scale * sum;
  head.square = head.offset * (dimensions_ * head.offset + 2 * head.sum) +
                scale * scale * of_probes_(codes, codes, padded_);
  std::memcpy(compact.data(), &head, sizeof(head));
  return compact;
}

std::string CompactForm::Unpacked(const char* compact) const {
  std::string probe(compact, bytes());
  if (!packed_) return probe;
  probe.resize(sizeof(CompactHead));
  for (size_t at = sizeof(CompactHead); at < bytes(); at += kCodeBlock) {
    for (size_t i = 0; i < 2 * kCodeBlock; ++i) {
      probe.push_back(static_cast<char>(CodeInBlock<true>(compact + at, i)));
    }
  }
  return probe;
}

float CompactForm::Between(const char* a, const char* b) const {
  return DistanceBy(between_, a, b);
}

float CompactForm::Distance(const char* a, const char* b) const {
  return DistanceBy(with_probe_, a, b);
}

float CompactForm::DistanceBy(Product product, const char* a, const char* b) const {
  const CompactHead y = HeadOf(b);
  double distance = product(a + sizeof(y), b + sizeof(y), padded_);
  Estimate(HeadOf(a), {y.offset, double{y.scale}, y.sum, y.square}, dimensions_, l2_, &distance);
  return static_cast<float>(distance);
}

void CompactForm::Distances(const char* a, std::span<const char* const> others,
                            float* distances) const {
#ifdef __x86_64__
  if (avx2_) {
    return (packed_ ? Avx2Distances<true> : Avx2Distances<false>)(a, others, bytes(), dimensions_,
                                                                  l2_, distances);
  }
#endif
  for (const char* const other : others) *distances++ = Distance(a, other);
}

// By the triangle inequality, and by that of Cauchy and Schwarz.
float CompactForm::ErrorOf(const char* a, const char* b, float distance) const {
  const CompactHead x = HeadOf(a);
  const CompactHead y = HeadOf(b);
  if (l2_) {
    const double cancelled = std::sqrt(std::fabs(x.square + y.square)) * 1e-7;
    const double error = double{x.error} + y.error + cancelled;
    const double far = std::sqrt(distance) + error;
    return static_cast<float>(far * far * (1 + kRoundingShare) - distance);
  }
  const double x_length = std::sqrt(std::fabs(x.square)) + x.error;
  const double y_length = std::sqrt(std::fabs(y.square)) + y.error;
  return static_cast<float>(x.error * y_length + y.error * x_length +
                            kRoundingShare * (1 + x_length * y_length));
}

}  // namespace norn::search
