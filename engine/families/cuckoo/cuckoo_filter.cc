#include "engine/families/cuckoo/cuckoo_filter.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "engine/base/number.h"
#include "engine/families/load_chunks.h"
#include "engine/structs/block_row.h"
#include "engine/structs/murmur_hash.h"

namespace norn {
namespace {

constexpr int kSnapshotVersion = 4;
constexpr uint64_t kBucketsMax = uint64_t{1} << 36;

uint8_t ByteOf(uint64_t hash) { return static_cast<uint8_t>(hash % 255 + 1); }

// I2
uint64_t OtherPlace(uint8_t byte, uint64_t hash) {
  return hash ^ uint64_t { byte } * 0x5bd1e995;
}

uint8_t* Find(std::span<uint8_t> bucket, uint8_t byte) {
  const auto at = std::find(bucket.begin(), bucket.end(), byte);
  return at == bucket.end() ? nullptr : &*at;
}

#pragma pack(push, 1)
struct StoredHeader {
  uint64_t items;
  uint64_t buckets;
  uint64_t deletions;
  uint64_t tables;
  uint16_t bucket_size;
  uint16_t moves_max;
  uint16_t expansion;
};
#pragma pack(pop)
static_assert(sizeof(StoredHeader) == CuckooFilter::kHeaderBytes);

bool IsShape(const CuckooFilter::Shape& shape) {
  return std::has_single_bit(shape.buckets) && shape.buckets <= kBucketsMax &&
         shape.bucket_size >= 1 && shape.bucket_size <= 255 && shape.moves_max >= 1 &&
         (shape.expansion == 0 || std::has_single_bit(shape.expansion));
}

}  // namespace

const NamedType kCuckooFilterType = {
    .name = "MBbloomCF", .version = kSnapshotVersion, .load = CuckooFilter::Load};

uint64_t CuckooFilter::HashOf(std::string_view item) { return MurmurHash64(item, 0); }

std::unique_ptr<CuckooFilter> CuckooFilter::Make(int64_t capacity, Shape shape) {
  const uint64_t buckets = static_cast<uint64_t>(capacity) / shape.bucket_size;
  shape.buckets = std::bit_ceil(std::max<uint64_t>(1, buckets));
  if (shape.expansion != 0) shape.expansion = std::bit_ceil(shape.expansion);
  auto filter = std::unique_ptr<CuckooFilter>(new CuckooFilter(shape));
  return filter->Grow() ? std::move(filter) : nullptr;
}

std::optional<uint64_t> CuckooFilter::BucketsOf(size_t table) const {
  uint64_t buckets = shape_.buckets;
  for (size_t i = 0; i < table; ++i) {
    if (buckets > kBucketsMax / std::max<uint64_t>(1, shape_.expansion)) return std::nullopt;
    buckets *= shape_.expansion;
  }
  return buckets;
}

bool CuckooFilter::Grow() {
  const std::optional<uint64_t> buckets = BucketsOf(tables_.size());
  if (!buckets) return false;
  std::optional<ZeroedBlock> slots = ZeroedBlock::Make(*buckets * shape_.bucket_size);
  if (!slots) return false;
  tables_.push_back({*buckets, *std::move(slots)});
  return true;
}

std::span<uint8_t> CuckooFilter::Bucket(Table& table, uint64_t hash) const {
  const uint64_t at = hash % table.buckets * shape_.bucket_size;
  return {reinterpret_cast<uint8_t*>(table.slots.data()) + at, shape_.bucket_size};
}
std::span<const uint8_t> CuckooFilter::Bucket(const Table& table, uint64_t hash) const {
  const uint64_t at = hash % table.buckets * shape_.bucket_size;
  return {reinterpret_cast<const uint8_t*>(table.slots.data()) + at, shape_.bucket_size};
}

uint8_t* CuckooFilter::FindFree(Table& table, uint8_t byte, uint64_t hash) const {
  uint8_t* free = Find(Bucket(table, hash), 0);
  return free != nullptr ? free : Find(Bucket(table, OtherPlace(byte, hash)), 0);
}

bool CuckooFilter::Add(uint64_t hash) {
  do {
    if (AddInPlace(hash)) return true;
  } while (NextTableBytes() != 0 && Grow());
  return false;
}

bool CuckooFilter::AddInPlace(uint64_t hash) {
  const uint8_t byte = ByteOf(hash);
  for (auto table = tables_.rbegin(); table != tables_.rend(); ++table) {
    uint8_t* free = FindFree(*table, byte, hash);
    if (free == nullptr) continue;
    *free = byte;
    ++items_;
    return true;
  }
  if (!MoveOthersFor(byte, hash)) return false;
  ++items_;
  return true;
}

uint64_t CuckooFilter::NextTableBytes() const {
  if (shape_.expansion == 0 || tables_.size() >= UINT16_MAX) return 0;
  return BucketsOf(tables_.size()).value_or(0) * shape_.bucket_size;
}

// In the last table. Where it leads nowhere, all goes back the way it came.
bool CuckooFilter::MoveOthersFor(uint8_t byte, uint64_t hash) {
  Table& table = tables_.back();
  uint64_t bucket = hash % table.buckets;
  size_t slot = 0;
  for (int move = 0; move < shape_.moves_max; ++move) {
    std::swap(Bucket(table, bucket)[slot], byte);
    bucket = OtherPlace(byte, bucket) % table.buckets;
    if (uint8_t* free = Find(Bucket(table, bucket), 0)) {
      *free = byte;
      return true;
    }
    slot = (slot + 1) % shape_.bucket_size;
  }
  for (int move = 0; move < shape_.moves_max; ++move) {
    slot = (slot + shape_.bucket_size - 1) % shape_.bucket_size;
    bucket = OtherPlace(byte, bucket) % table.buckets;
    std::swap(Bucket(table, bucket)[slot], byte);
  }
  return false;
}

bool CuckooFilter::Remove(uint64_t hash) {
  const uint8_t byte = ByteOf(hash);
  for (auto table = tables_.rbegin(); table != tables_.rend(); ++table) {
    uint8_t* slot = Find(Bucket(*table, hash), byte);
    if (slot == nullptr) slot = Find(Bucket(*table, OtherPlace(byte, hash)), byte);
    if (slot == nullptr) continue;
    *slot = 0;
    --items_;
    ++deletions_;
    if (tables_.size() > 1 && 10 * deletions_ > items_) Compact(false);
    return true;
  }
  return false;
}

uint64_t CuckooFilter::CountOf(uint64_t hash) const {
  const uint8_t byte = ByteOf(hash);
  int64_t count = 0;
  for (const Table& table : tables_) {
    for (const uint64_t place : {hash, OtherPlace(byte, hash)}) {
      const std::span<const uint8_t> bucket = Bucket(table, place);
      count += std::count(bucket.begin(), bucket.end(), byte);
    }
  }
  return static_cast<uint64_t>(count);
}

// False: some of its bytes found no place before it.
bool CuckooFilter::Empty(size_t table) {
  bool all_moved = true;
  for (uint64_t bucket = 0; bucket < tables_[table].buckets; ++bucket) {
    for (uint8_t& slot : Bucket(tables_[table], bucket)) {
      uint8_t* free = nullptr;
      for (size_t i = 0; i < table && slot != 0 && free == nullptr; ++i) {
        free = FindFree(tables_[i], slot, bucket);
      }
      if (free != nullptr) *free = std::exchange(slot, 0);
      all_moved &= slot == 0;
    }
  }
  return all_moved;
}

void CuckooFilter::Compact(bool all) {
  for (size_t table = tables_.size() - 1; table > 0; --table) {
    const bool is_empty = Empty(table);
    if (is_empty && table + 1 == tables_.size()) tables_.pop_back();
    if (!is_empty && !all) break;
  }
  deletions_ = 0;
}

uint64_t CuckooFilter::ReportedBytes() const {
  uint64_t bytes = 40;
  for (const Table& table : tables_) bytes += 16 + table.slots.size();
  return bytes;
}

size_t CuckooFilter::UsedBytes() const {
  size_t bytes = sizeof(*this) + tables_.capacity() * sizeof(Table);
  for (const Table& table : tables_) bytes += table.slots.size();
  return bytes;
}

size_t CuckooFilter::FreeEffort() const { return FreeEffortOf(tables_, &Table::slots); }
bool CuckooFilter::FreeSome(size_t effort) { return FreeSomeOf(tables_, &Table::slots, effort); }

const NamedType& CuckooFilter::type() const { return kCuckooFilterType; }

// ---- bytes ----

std::string CuckooFilter::Header() const {
  const StoredHeader header = {items_,          shape_.buckets,     deletions_,
                               tables_.size(),  shape_.bucket_size, shape_.moves_max,
                               shape_.expansion};
  return {reinterpret_cast<const char*>(&header), sizeof(header)};
}

std::unique_ptr<CuckooFilter> CuckooFilter::FromHeader(std::string_view bytes) {
  StoredHeader header = {};
  if (bytes.size() != sizeof(header)) return nullptr;
  std::memcpy(&header, bytes.data(), sizeof(header));
  const Shape shape = {header.buckets, header.bucket_size, header.moves_max, header.expansion};
  const bool grew = header.tables > 1;
  if (!IsShape(shape) || header.tables == 0 || header.tables > kTablesMax) return nullptr;
  if (grew && shape.expansion == 0) return nullptr;
  auto filter = std::unique_ptr<CuckooFilter>(new CuckooFilter(shape));
  while (filter->tables() < header.tables) {
    if (!filter->Grow()) return nullptr;
  }
  filter->items_ = header.items;
  filter->deletions_ = header.deletions;
  return filter;
}

std::string_view CuckooFilter::PieceAt(uint64_t offset) const {
  return norn::PieceAt(tables_, &Table::slots, offset);
}
bool CuckooFilter::SetPiece(uint64_t offset, std::string_view piece) {
  return norn::SetPiece(tables_, &Table::slots, offset, piece);
}

void CuckooFilter::Save(ValueWriter& out) const {
  out.Unsigned(tables_.size());
  out.Unsigned(shape_.buckets);
  out.Unsigned(items_);
  out.Unsigned(deletions_);
  out.Unsigned(shape_.bucket_size);
  out.Unsigned(shape_.moves_max);
  out.Unsigned(shape_.expansion);
  for (const Table& table : tables_) {
    out.Unsigned(table.buckets);
    out.String(table.slots.bytes());
  }
}

std::unique_ptr<NamedObject> CuckooFilter::Load(int version, ValueReader& in, const TypeRules&) {
  const auto fail = [&](std::string_view what) {
    if (in.ok()) in.Fail(what);
    return nullptr;
  };
  if (version != kSnapshotVersion) return fail("a version that this build does not read");
  const uint64_t tables = in.Unsigned(), buckets = in.Unsigned();
  const uint64_t items = in.Unsigned(), deletions = in.Unsigned();
  const uint64_t bucket_size = in.Unsigned(), moves_max = in.Unsigned(), expansion = in.Unsigned();
  const bool fits = bucket_size <= UINT16_MAX && moves_max <= UINT16_MAX && expansion <= UINT16_MAX;
  const Shape shape = {buckets, static_cast<uint16_t>(bucket_size),
                       static_cast<uint16_t>(moves_max), static_cast<uint16_t>(expansion)};
  if (!fits || !IsShape(shape) || tables == 0) return fail("its size");
  auto filter = std::unique_ptr<CuckooFilter>(new CuckooFilter(shape));
  for (uint64_t i = 0; i < tables; ++i) {
    const uint64_t of_table = in.Unsigned();
    std::optional<ZeroedBlock> block = in.Block();
    if (!block) return fail("no memory");
    const std::string_view slots = block->bytes();
    if (!std::has_single_bit(of_table) || slots.size() / bucket_size != of_table ||
        slots.size() % bucket_size != 0) {
      return fail("so many slots");
    }
    filter->tables_.push_back({of_table, *std::move(block)});
  }
  filter->items_ = items;
  filter->deletions_ = deletions;
  return filter;
}

void CuckooFilter::MixInto(DatasetDigest& digest) const {
  digest.Mix(Header());
  for (const Table& table : tables_) digest.Mix(table.slots.bytes());
}

// A header tells only of tables as Grow makes them, and a snapshot may have brought others.
bool CuckooFilter::RebuildsByRestore() const {
  if (ReportedBytes() <= kLoadChunkBytesMax || tables_.size() > kTablesMax) return true;
  for (size_t i = 0; i < tables_.size(); ++i) {
    if (BucketsOf(i) != tables_[i].buckets) return true;
  }
  return false;
}

void CuckooFilter::EmitRebuild(std::string_view key, EmitCommand emit) const {
  if (RebuildsByRestore()) return EmitRestore(*this, key, emit);
  EmitLoadChunks("CF.LOADCHUNK", key, *this, emit);
}

}  // namespace norn
