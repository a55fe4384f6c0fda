#include "engine/families/bloom/redis_bloom_filter.h"

#include <algorithm>
#include <cmath>

#include "engine/structs/block_row.h"
#include "engine/structs/murmur_hash.h"

namespace norn {
namespace {

// The module's constants, digit for digit: it refuses filters whose hashes are more or fewer than it computes.
constexpr double kLn2 = 0.693147180559945, kLn2Squared = 0.480453013918201;
constexpr double kErrorRateMax = 0.25;
constexpr double kTightening = 0.5;
constexpr uint32_t kUsualGrowth = 2;
// The smallest error rate that a double tells asks for 1074.
constexpr uint32_t kHashesMax = 1100;

// The sizes of the module's structures.
constexpr uint64_t kReportedFilter = 32, kReportedBitmap = 64;

}  // namespace

bool RedisBloomFilter::Shape::IsFor(uint64_t bytes) const {
  return capacity > 0 && capacity <= INT64_MAX && items <= INT64_MAX && error_rate > 0 &&
         error_rate < 1 && hashes > 0 && hashes <= kHashesMax && log2_bits < 64 &&
         used_bits() > 1 && bytes <= UINT64_MAX / 8 && used_bits() <= 8 * bytes;
}

std::optional<RedisBloomFilter::Shape> RedisBloomFilter::ShapeFor(uint64_t capacity,
                                                                  double error_rate,
                                                                  uint32_t options) {
  Shape shape = {.capacity = capacity, .error_rate = error_rate};
  shape.bits_per_item = -std::log(error_rate) / kLn2Squared;
  const double bits = static_cast<double>(capacity) * shape.bits_per_item;
  // Infinite if the error rate has underflowed to 0.
  if (!(bits < 0x1p62)) return std::nullopt;
  shape.hashes = static_cast<uint32_t>(std::ceil(kLn2 * shape.bits_per_item));
  shape.bits = std::max<uint64_t>(1, static_cast<uint64_t>(bits));
  if ((options & kNotRounded) == 0) {
    shape.log2_bits = static_cast<uint8_t>(std::ilogb(bits) + 1);
    shape.bits = uint64_t{1} << shape.log2_bits;
    // There is room for more items than were asked for.
    const double left = std::floor(static_cast<double>(shape.bits) - bits);
    shape.capacity += static_cast<uint64_t>(left / shape.bits_per_item);
  }
  shape.bits = (shape.bits + 63) / 64 * 64;
  return shape;
}

bool RedisBloomFilter::AddBitmap(const Shape& shape, std::optional<ZeroedBlock> bytes) {
  if (!bytes || !shape.IsFor(bytes->size())) return false;
  bitmaps_.push_back({shape, Remainder(shape.used_bits()), *std::move(bytes)});
  return true;
}

bool RedisBloomFilter::Complete() {
  if (bitmaps_.empty() || (options_ & ~(kNotRounded | kHash64 | kNotScaling)) != 0) return false;
  const bool scales = (options_ & kNotScaling) == 0;
  const Shape& first = bitmaps_.front().shape;
  settings_.capacity = static_cast<int64_t>(first.capacity);
  settings_.error_rate = scales ? first.error_rate / kTightening : first.error_rate;
  settings_.tightening = kTightening;
  settings_.expansion = scales ? growth_ : 0;
  settings_.for_redis = true;
  return true;
}

std::unique_ptr<RedisBloomFilter> RedisBloomFilter::Make(BloomSettings settings,
                                                         uint64_t bytes_max) {
  const bool scales = settings.expansion != 0;
  const uint32_t options = kNotRounded | kHash64 | (scales ? 0 : kNotScaling);
  const double error_rate = std::min(settings.error_rate, kErrorRateMax);
  const auto shape = ShapeFor(static_cast<uint64_t>(settings.capacity),
                              scales ? error_rate * kTightening : error_rate, options);
  if (!shape || kReportedFilter + kReportedBitmap + shape->bits / 8 > bytes_max) return nullptr;
  auto filter = std::unique_ptr<RedisBloomFilter>(
      new RedisBloomFilter(options, scales ? settings.expansion : kUsualGrowth));
  const bool is_made =
      filter->AddBitmap(*shape, ZeroedBlock::Make(shape->bits / 8)) && filter->Complete();
  return is_made ? std::move(filter) : nullptr;
}

BloomHash RedisBloomFilter::HashOf(std::string_view item) const {
  if ((options_ & kHash64) == 0) {
    const uint32_t first = MurmurHash32(item, 0x9747b28c);
    return {first, MurmurHash32(item, first)};
  }
  const uint64_t first = MurmurHash64(item, 0xc6a4a7935bd1e995);
  return {first, MurmurHash64(item, first)};
}

bool RedisBloomFilter::Contains(BloomHash hash) const {
  const auto has_it = [&](const Bitmap& bitmap) {
    const char* bits = bitmap.bytes.data();
    for (uint32_t i = 0; i < bitmap.shape.hashes; ++i) {
      const uint64_t at = bitmap.position.Of(hash.first + i * hash.second);
      if ((bits[at / 8] >> (at % 8) & 1) == 0) return false;
    }
    return true;
  };
  // The last is the largest, and has most of what is asked for.
  return std::any_of(bitmaps_.rbegin(), bitmaps_.rend(), has_it);
}

ErrorText RedisBloomFilter::Add(BloomHash hash, uint64_t bytes_max) {
  if (bitmaps_.back().shape.items >= bitmaps_.back().shape.capacity) {
    const ErrorText error = Grow(bytes_max);
    if (error != kNoError) return error;
  }
  Bitmap& last = bitmaps_.back();
  char* bits = last.bytes.data();
  for (uint32_t i = 0; i < last.shape.hashes; ++i) {
    const uint64_t at = last.position.Of(hash.first + i * hash.second);
    bits[at / 8] = static_cast<char>(bits[at / 8] | 1 << (at % 8));
  }
  ++last.shape.items;
  return kNoError;
}

ErrorText RedisBloomFilter::Grow(uint64_t bytes_max) {
  if (settings_.expansion == 0) return kBloomFull;
  const Shape& last = bitmaps_.back().shape;
  uint64_t capacity = 0;
  if (__builtin_mul_overflow(last.capacity, growth_, &capacity)) return kBloomBadCapacity;
  const double error_rate = last.error_rate * kTightening;
  if (error_rate == 0) return kBloomNoErrorRate;
  const std::optional<Shape> next = ShapeFor(capacity, error_rate, options_);
  const bool fits = next && ReportedBytes() + kReportedBitmap + next->bits / 8 <= bytes_max;
  return fits && AddBitmap(*next, ZeroedBlock::Make(next->bits / 8)) ? kNoError : kBloomTooLarge;
}

BloomPart RedisBloomFilter::PartAt(size_t index) const {
  const Shape& shape = bitmaps_[index].shape;
  return {.bytes = bitmaps_[index].bytes.size(),
          .bits = shape.used_bits(),
          .hashes = shape.hashes,
          .hash_bits = (options_ & kHash64) != 0 ? 64u : 32u,
          .capacity = static_cast<int64_t>(shape.capacity),
          .items = static_cast<int64_t>(shape.items),
          .error_rate = shape.error_rate};
}

int64_t RedisBloomFilter::Capacity() const {
  uint64_t capacity = 0;
  for (const Bitmap& bitmap : bitmaps_) capacity += bitmap.shape.capacity;
  return static_cast<int64_t>(capacity);
}

int64_t RedisBloomFilter::Items() const {
  uint64_t items = 0;
  for (const Bitmap& bitmap : bitmaps_) items += bitmap.shape.items;
  return static_cast<int64_t>(items);
}

uint64_t RedisBloomFilter::ReportedBytes() const {
  uint64_t bytes = kReportedFilter;
  for (const Bitmap& bitmap : bitmaps_) bytes += kReportedBitmap + bitmap.bytes.size();
  return bytes;
}

const NamedType& RedisBloomFilter::type() const { return kRedisBloomType; }

size_t RedisBloomFilter::UsedBytes() const {
  size_t bytes = sizeof(*this) + bitmaps_.capacity() * sizeof(Bitmap);
  for (const Bitmap& bitmap : bitmaps_) bytes += bitmap.bytes.size();
  return bytes;
}

std::unique_ptr<Object> RedisBloomFilter::Copy() const {
  return std::make_unique<RedisBloomFilter>(*this);
}

size_t RedisBloomFilter::FreeEffort() const { return FreeEffortOf(bitmaps_, &Bitmap::bytes); }
bool RedisBloomFilter::FreeSome(size_t effort) {
  return FreeSomeOf(bitmaps_, &Bitmap::bytes, effort);
}

}  // namespace norn
