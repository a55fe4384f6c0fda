#pragma once
// The items that come most often, without counting all: HeavyKeeper (J. Yang et al., "HeavyKeeper: An Accurate Algorithm for
// Finding Top-k Elephant Flows", 2019). Each item has one bucket in each row. A bucket counts for one item; others that meet it wear its
// count down, the larger it is the more rarely, and the one that comes when it is gone takes it over. The k items with the highest
// counts are kept by name.
//
//   I1  leaders_ is a heap: none has a higher count than the two behind it, 2i + 1 and 2i + 2
//   I2  the same calls in the same order give the same value, wherever they are repeated: chance is drawn from draws_, which is part of it
//   I3  if k is too large to scan the leaders, positions_ has each leader that is in use

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/structs/zeroed_block.h"
#include "engine/types/named_object.h"

namespace norn {

class TopK final : public NamedObject {
 public:
  struct Shape {
    uint32_t k = 0;
    uint32_t width = 8;  // buckets of a row
    uint32_t depth = 7;  // rows
    double decay = 0.9;  // above 0, up to 1
  };
  struct Leader {
    uint32_t fingerprint = 0;
    uint32_t count = 0;  // 0: nobody is there yet
    std::string item;
  };

  // Null: there is no memory for it.
  static std::unique_ptr<TopK> Make(const Shape& shape);

  // Returns the item that had to leave the leaders for this one.
  std::optional<std::string> Add(std::string_view item, uint32_t times);
  bool Leads(std::string_view item) const { return FindLeader(item) != nullptr; }
  uint32_t CountOf(std::string_view item) const;
  // The highest counts first.
  std::vector<const Leader*> InOrder() const;

  const Shape& shape() const { return shape_; }

  const NamedType& type() const override;
  size_t UsedBytes() const override;
  std::unique_ptr<Object> Copy() const override { return std::make_unique<TopK>(*this); }
  size_t FreeEffort() const override { return buckets_.steps() + leaders_.size(); }
  bool FreeSome(size_t effort) override;
  void Save(ValueWriter& out) const override;
  void MixInto(DatasetDigest& digest) const override;
  void EmitRebuild(std::string_view key, EmitCommand emit) const override;
  bool RebuildsByRestore() const override { return true; }

  static std::unique_ptr<NamedObject> Load(int version, ValueReader& in, const TypeRules& rules);

  TopK(const TopK&) = default;
  TopK& operator=(const TopK&) = delete;
  ~TopK() override = default;

 private:
  struct Bucket {
    uint32_t fingerprint;
    uint32_t count;
  };

  TopK(const Shape& shape, ZeroedBlock buckets);

  Bucket& BucketAt(std::string_view item, uint32_t row);
  // Counts in one bucket; returns the item's count there, 0 where the bucket is another's.
  uint32_t CountIn(Bucket& bucket, uint32_t fingerprint, uint32_t times);
  double ChanceToWear(uint32_t count) const;
  const Leader* FindLeader(std::string_view item) const;
  void SinkLeader(size_t at);  // I1
  bool IndexesLeaders() const;
  // Returns the leader that was there. I3
  Leader ExchangeLeader(size_t at, Leader leader);

  Shape shape_;
  ZeroedBlock buckets_;  // row by row
  std::vector<Leader> leaders_;
  std::set<std::pair<uint32_t, uint32_t>> positions_;  // a leader's fingerprint and position
  size_t item_bytes_ = 0;                              // of all leaders
  uint64_t draws_ = 0;                                 // I2
  std::array<double, 256> powers_ = {};                // of decay
};

extern const NamedType kTopKType;

}  // namespace norn
