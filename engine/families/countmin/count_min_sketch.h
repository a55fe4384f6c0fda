#pragma once
// How often each of many items came, without the items: a count-min sketch (G. Cormode, S. Muthukrishnan, "An Improved Data
// Stream Summary", 2005). Each item has one counter in each row, shared with others; the lowest of them is nearest to the truth
// and never below it.
//
// Hashes and snapshots are those of Redis' module, whose sketches can be read.

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "engine/structs/zeroed_block.h"
#include "engine/types/named_object.h"

namespace norn {

class CountMinSketch final : public NamedObject {
 public:
  struct Shape {
    uint64_t width = 0;  // counters of a row
    uint64_t depth = 0;  // rows
    bool operator==(const Shape&) const = default;
  };
  static constexpr uint32_t kMax = UINT32_MAX;  // a counter stays there

  // Null: there is no memory for it.
  static std::unique_ptr<CountMinSketch> Make(Shape shape);

  // Returns the item's new count.
  uint32_t Add(std::string_view item, uint64_t times);
  uint32_t CountOf(std::string_view item) const;

  struct Weighted {
    const CountMinSketch* sketch;
    int64_t weight;
  };
  // Becomes the sum of these, which may include itself. False: a count would not fit, and nothing changed. Requires the same shape
  // of all.
  bool BecomeSumOf(std::span<const Weighted> parts);

  Shape shape() const { return shape_; }
  uint64_t total() const { return total_; }

  const NamedType& type() const override;
  size_t UsedBytes() const override { return sizeof(*this) + counters_.size(); }
  std::unique_ptr<Object> Copy() const override { return std::make_unique<CountMinSketch>(*this); }
  size_t FreeEffort() const override { return counters_.steps(); }
  bool FreeSome(size_t effort) override { return FreeSomeOf(counters_, &effort); }
  void Save(ValueWriter& out) const override;
  void MixInto(DatasetDigest& digest) const override;
  void EmitRebuild(std::string_view key, EmitCommand emit) const override;
  bool RebuildsByRestore() const override { return true; }

  static std::unique_ptr<NamedObject> Load(int version, ValueReader& in, const TypeRules& rules);

 private:
  CountMinSketch(Shape shape, ZeroedBlock counters, uint64_t total)
      : shape_(shape), counters_(std::move(counters)), total_(total) {}

  std::span<uint32_t> counters() {
    return {reinterpret_cast<uint32_t*>(counters_.data()), counters_.size() / sizeof(uint32_t)};
  }
  std::span<const uint32_t> counters() const {
    return {reinterpret_cast<const uint32_t*>(counters_.data()),
            counters_.size() / sizeof(uint32_t)};
  }
  // Of the item's counter in that row.
  size_t PlaceOf(std::string_view item, uint64_t row) const;

  Shape shape_;
  ZeroedBlock counters_;  // row by row
  uint64_t total_ = 0;
};

extern const NamedType kCountMinType;

}  // namespace norn
