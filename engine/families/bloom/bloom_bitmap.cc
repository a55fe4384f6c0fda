#include "engine/families/bloom/bloom_bitmap.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <numbers>

#include "engine/base/check.h"

namespace norn {
namespace {

constexpr char kVersion = 1;
constexpr size_t kBytesAt = 1, kHashesAt = 9, kSeedAt = 13;

// The smallest error rate that a double tells asks for 1023 hashes, and a bitmap of few items is up to 7 bits too long. What says
// that it has more would only cost time.
constexpr uint32_t kHashesMax = 1100;

uint32_t HashesFor(uint64_t bits, int64_t capacity) {
  const double each = static_cast<double>(bits) / static_cast<double>(capacity);
  return std::max(1u, static_cast<uint32_t>(std::round(each * std::numbers::ln2)));
}

template <typename Number>
Number Load(std::string_view image, size_t at) {
  Number number;
  std::memcpy(&number, image.data() + at, sizeof(number));
  return number;
}

template <typename Number>
void Store(Number number, char* image, size_t at) {
  std::memcpy(image + at, &number, sizeof(number));
}

}  // namespace

uint64_t BloomBitmap::BytesFor(int64_t capacity, double error_rate) {
  constexpr double kLn2 = std::numbers::ln2;
  const double bytes =
      std::ceil(static_cast<double>(capacity) * std::log(error_rate) / (-8.0 * (kLn2 * kLn2)));
  return bytes < 0x1p63 ? static_cast<uint64_t>(bytes) : UINT64_MAX;
}

std::optional<BloomBitmap> BloomBitmap::Make(int64_t capacity, double error_rate,
                                             const BloomSeed& seed) {
  const uint64_t bytes = BytesFor(capacity, error_rate);
  if (bytes == UINT64_MAX) return std::nullopt;
  std::optional<ZeroedBlock> image = ZeroedBlock::Make(kHeaderBytes + bytes);
  if (!image) return std::nullopt;
  const uint32_t hashes = HashesFor(8 * bytes, capacity);
  image->data()[0] = kVersion;
  Store(bytes, image->data(), kBytesAt);
  Store(hashes, image->data(), kHashesAt);
  std::memcpy(image->data() + kSeedAt, seed.data(), seed.size());
  return BloomBitmap(*std::move(image), hashes, capacity, 0);
}

std::optional<BloomBitmap> BloomBitmap::Read(std::optional<ZeroedBlock> block, int64_t capacity,
                                             int64_t items) {
  if (!block) return std::nullopt;
  const std::string_view image = block->bytes();
  if (image.size() <= kHeaderBytes || image[0] != kVersion) return std::nullopt;
  if (Load<uint64_t>(image, kBytesAt) != image.size() - kHeaderBytes) return std::nullopt;
  const auto hashes = Load<uint32_t>(image, kHashesAt);
  if (hashes == 0 || hashes > kHashesMax) return std::nullopt;
  if (capacity <= 0 || items < 0 || items > capacity) return std::nullopt;
  return BloomBitmap(*std::move(block), hashes, capacity, items);
}

BloomSeed BloomBitmap::seed() const { return Load<BloomSeed>(image(), kSeedAt); }

// I1
uint64_t BloomBitmap::PositionOf(BloomHash hash, uint32_t i) const {
  constexpr uint64_t kLargestPrime = 0xffffffffffffffc5;
  if (i < 2) return bits_.Of(i == 0 ? hash.first : hash.second);
  const uint64_t sum = hash.first + i * hash.second;
  return bits_.Of(sum < kLargestPrime ? sum : sum - kLargestPrime);
}

bool BloomBitmap::Contains(BloomHash hash) const {
  const char* bits = image_.data() + kHeaderBytes;
  for (uint32_t i = 0; i < hashes_; ++i) {
    const uint64_t at = PositionOf(hash, i);
    if ((bits[at / 8] >> (at % 8) & 1) == 0) return false;
  }
  return true;
}

void BloomBitmap::Add(BloomHash hash) {
  CHECK(!full());  // I2
  char* bits = image_.data() + kHeaderBytes;
  for (uint32_t i = 0; i < hashes_; ++i) {
    const uint64_t at = PositionOf(hash, i);
    bits[at / 8] = static_cast<char>(bits[at / 8] | 1 << (at % 8));
  }
  ++items_;
}

}  // namespace norn
