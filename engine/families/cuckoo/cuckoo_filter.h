#pragma once
// Which items were added, as a Bloom filter tells it, but with deletions: a cuckoo filter (B. Fan et al., "Cuckoo Filter: Practically
// Better Than Bloom", 2014). Of each item a byte is kept, in one of two buckets that its hash names; when both are full, another's
// byte has to move to its other bucket. Where that leads nowhere, a further table is begun.
//
// Hashes, moves and snapshots are those of Redis' module, whose filters can be read.
//
//   I1  tables_ is not empty; the n-th has buckets * expansion^n buckets, a power of two
//   I2  a byte in bucket b has its other place in bucket b ^ byte * 0x5bd1e995, mod buckets: so it can move without its item

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/structs/zeroed_block.h"
#include "engine/types/named_object.h"

namespace norn {

class CuckooFilter final : public NamedObject {
 public:
  struct Shape {
    uint64_t buckets = 0;  // of the first table; a power of two
    uint16_t bucket_size = 2;
    uint16_t moves_max = 20;  // for one item
    uint16_t expansion = 1;   // a power of two; 0: there is one table, and the filter can be full
  };
  static constexpr size_t kTablesMax = 32;

  // Null: there is no memory for it.
  static std::unique_ptr<CuckooFilter> Make(int64_t capacity, Shape shape);

  static uint64_t HashOf(std::string_view item);

  // False: the filter is full, or there is no memory for a further table.
  bool Add(uint64_t hash);
  // The same without a further table. False: nothing has changed.
  bool AddInPlace(uint64_t hash);
  // What a further table would take; 0: there can be none.
  uint64_t NextTableBytes() const;
  bool Remove(uint64_t hash);
  // How often it was added, or what looks like it.
  uint64_t CountOf(uint64_t hash) const;
  // Moves bytes into earlier tables, and frees the last ones where they are empty by then. `all`: goes on behind a table that stays.
  void Compact(bool all);

  const Shape& shape() const { return shape_; }
  size_t tables() const { return tables_.size(); }
  uint64_t items() const { return items_; }
  uint64_t deletions() const { return deletions_; }  // since the last compaction
  // What Redis' module says that this filter takes.
  uint64_t ReportedBytes() const;

  // CF.SCANDUMP and CF.LOADCHUNK: all but the bytes of tables, then these in pieces.
  static constexpr size_t kHeaderBytes = 38;
  std::string Header() const;
  static std::unique_ptr<CuckooFilter> FromHeader(std::string_view header);
  std::string_view PieceAt(uint64_t offset) const;  // of the tables as one; empty: it is their end
  bool SetPiece(uint64_t offset, std::string_view piece);

  const NamedType& type() const override;
  size_t UsedBytes() const override;
  std::unique_ptr<Object> Copy() const override { return std::make_unique<CuckooFilter>(*this); }
  size_t FreeEffort() const override;
  bool FreeSome(size_t effort) override;
  void Save(ValueWriter& out) const override;
  void MixInto(DatasetDigest& digest) const override;
  void EmitRebuild(std::string_view key, EmitCommand emit) const override;
  bool RebuildsByRestore() const override;

  static std::unique_ptr<NamedObject> Load(int version, ValueReader& in, const TypeRules& rules);

  CuckooFilter(const CuckooFilter&) = default;
  CuckooFilter& operator=(const CuckooFilter&) = delete;
  ~CuckooFilter() override = default;

 private:
  struct Table {
    uint64_t buckets;
    ZeroedBlock slots;
  };

  explicit CuckooFilter(const Shape& shape) : shape_(shape) {}

  // Of the table at that index, as Grow makes it; nullopt: too many.
  std::optional<uint64_t> BucketsOf(size_t table) const;
  bool Grow();
  std::span<uint8_t> Bucket(Table& table, uint64_t hash) const;
  std::span<const uint8_t> Bucket(const Table& table, uint64_t hash) const;
  // A free slot in either bucket of a byte that may be in that of `hash`; null: none.
  uint8_t* FindFree(Table& table, uint8_t byte, uint64_t hash) const;
  bool MoveOthersFor(uint8_t byte, uint64_t hash);
  bool Empty(size_t table);

  Shape shape_;
  std::vector<Table> tables_;  // I1
  uint64_t items_ = 0;
  uint64_t deletions_ = 0;
};

extern const NamedType kCuckooFilterType;

}  // namespace norn
