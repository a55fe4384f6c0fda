// A filter of Redis' module as bytes: in snapshots and DUMP, and in the words of BF.LOADCHUNK, of which a log is made.
//
//     snapshot    items, bitmaps, options, growth; of each bitmap its capacity, error rate, hashes, bits an item, bits, their logarithm
//                 if they are a power of two, the bits, items
//     first word  the same without the bits: StoredFilter, and a StoredBitmap each; little-endian, without gaps

#include <algorithm>
#include <cstring>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/saturating_cast.h"
#include "engine/families/bloom/redis_bloom_filter.h"
#include "engine/families/load_chunks.h"
#include "engine/structs/block_row.h"

namespace norn {
namespace {

constexpr int kSnapshotVersion = 4;

#pragma pack(push, 1)
struct StoredFilter {
  uint64_t items;
  uint32_t bitmaps;
  uint32_t options;
  uint32_t growth;
};
struct StoredBitmap {
  uint64_t bytes;
  uint64_t bits;
  uint64_t items;
  double error_rate;
  double bits_per_item;
  uint32_t hashes;
  uint64_t capacity;
  uint8_t log2_bits;
};
#pragma pack(pop)

template <typename Part>
void Put(const Part& part, std::string* out) {
  out->append(reinterpret_cast<const char*>(&part), sizeof(part));
}

// Requires that it is there.
template <typename Part>
Part Take(std::string_view* in) {
  Part part = {};
  std::memcpy(&part, in->data(), sizeof(part));
  in->remove_prefix(sizeof(part));
  return part;
}

}  // namespace

const NamedType kRedisBloomType = {
    .name = "MBbloom--",
    .version = kSnapshotVersion,
    .load = RedisBloomFilter::Load,
    .reads_other = [](int version) { return version < kSnapshotVersion; }};

void RedisBloomFilter::Save(ValueWriter& out) const {
  out.Unsigned(static_cast<uint64_t>(Items()));
  out.Unsigned(bitmaps_.size());
  out.Unsigned(options_);
  out.Unsigned(growth_);
  for (const auto& [shape, position, bytes] : bitmaps_) {
    out.Unsigned(shape.capacity);
    out.Double(shape.error_rate);
    out.Unsigned(shape.hashes);
    out.Double(shape.bits_per_item);
    out.Unsigned(shape.bits);
    out.Unsigned(shape.log2_bits);
    out.String(bytes.bytes());
    out.Unsigned(shape.items);
  }
}

// Earlier versions lack what their modules did not have yet.
std::unique_ptr<NamedObject> RedisBloomFilter::Load(int version, ValueReader& in,
                                                    const TypeRules&) {
  const auto fail = [&](std::string_view what) {
    if (in.ok()) in.Fail(what);
    return nullptr;
  };
  if (version > kSnapshotVersion) return fail("a version that this build does not read");
  in.Unsigned();  // the sum of all items
  const uint64_t count = in.Unsigned();
  const uint64_t options = version >= 2 ? in.Unsigned() : 0;
  const uint64_t growth = version >= 4 ? in.Unsigned() : 2;
  if (options > UINT32_MAX || growth > UINT32_MAX) return fail("settings out of range");
  auto filter = std::unique_ptr<RedisBloomFilter>(
      new RedisBloomFilter(static_cast<uint32_t>(options), static_cast<uint32_t>(growth)));
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    Shape shape;
    shape.capacity = in.Unsigned();
    shape.error_rate = in.Double();
    const uint64_t hashes = in.Unsigned();
    shape.bits_per_item = in.Double();
    const double bits = static_cast<double>(shape.capacity) * shape.bits_per_item;
    shape.bits = version >= 1 ? in.Unsigned() : SaturatingCast<uint64_t>(bits);
    const uint64_t log2_bits = version >= 1 ? in.Unsigned() : 0;
    std::optional<ZeroedBlock> bytes = in.Block();
    shape.items = in.Unsigned();
    shape.hashes = static_cast<uint32_t>(std::min<uint64_t>(hashes, UINT32_MAX));
    shape.log2_bits = static_cast<uint8_t>(std::min<uint64_t>(log2_bits, UINT8_MAX));
    // Where the logarithm says them, earlier versions stored 0, which the latest refuse.
    if (log2_bits != 0 && bytes) shape.bits = 8 * bytes->size();
    if (!filter->AddBitmap(shape, std::move(bytes))) return fail("a bitmap");
  }
  if (!in.ok() || !filter->Complete()) return fail("its settings");
  return filter;
}

std::string RedisBloomFilter::Header() const {
  std::string header;
  Put(StoredFilter{static_cast<uint64_t>(Items()), static_cast<uint32_t>(bitmaps_.size()), options_,
                   growth_},
      &header);
  for (const auto& [shape, position, bytes] : bitmaps_) {
    Put(StoredBitmap{bytes.size(), shape.bits, shape.items, shape.error_rate, shape.bits_per_item,
                     shape.hashes, shape.capacity, shape.log2_bits},
        &header);
  }
  return header;
}

std::unique_ptr<RedisBloomFilter> RedisBloomFilter::FromHeader(std::string_view header,
                                                               uint64_t bytes_max) {
  if (header.size() < sizeof(StoredFilter)) return nullptr;
  const auto stored = Take<StoredFilter>(&header);
  if (header.size() != uint64_t{stored.bitmaps} * sizeof(StoredBitmap)) return nullptr;
  auto filter =
      std::unique_ptr<RedisBloomFilter>(new RedisBloomFilter(stored.options, stored.growth));
  while (!header.empty()) {
    const auto of = Take<StoredBitmap>(&header);
    const Shape shape = {of.capacity, of.items,  of.error_rate, of.bits_per_item,
                         of.bits,     of.hashes, of.log2_bits};
    const uint64_t left = bytes_max - std::min(bytes_max, filter->ReportedBytes());
    if (of.bytes == 0 || of.bytes > left) return nullptr;
    if (!filter->AddBitmap(shape, ZeroedBlock::Make(of.bytes))) return nullptr;
  }
  return filter->Complete() ? std::move(filter) : nullptr;
}

std::string_view RedisBloomFilter::PieceAt(uint64_t offset) const {
  return norn::PieceAt(bitmaps_, &Bitmap::bytes, offset);
}
bool RedisBloomFilter::SetPiece(uint64_t offset, std::string_view piece) {
  return norn::SetPiece(bitmaps_, &Bitmap::bytes, offset, piece);
}

void RedisBloomFilter::MixInto(DatasetDigest& digest) const {
  digest.Mix(Header());
  for (const Bitmap& bitmap : bitmaps_) digest.Mix(bitmap.bytes.bytes());
}

void RedisBloomFilter::EmitRebuild(std::string_view key, EmitCommand emit) const {
  EmitLoadChunks("BF.LOADCHUNK", key, *this, emit);
}

}  // namespace norn
