#pragma once
// A Bloom filter as a key holds it: one bitmap, and behind it larger ones, each begun when the last is full (P. S. Almeida et al.,
// "Scalable Bloom Filters", 2007). An item is in the filter if it is in any bitmap.
//
//     bitmap       0            1                   2
//     capacity     c            c * expansion       c * expansion^2
//     error rate   e            e * tightening      e * tightening^2       all together: below e / (1 - tightening)
//
//   I1  there is a bitmap, and all have the seed of the first
//   I2  every bitmap but the last is full

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/families/bloom/bloom_bitmap.h"
#include "engine/families/bloom/bloom_value.h"

namespace norn {

class BloomFilter final : public BloomValue {
 public:
  // Null: it would take more than `bytes_max`, as ReportedBytes counts, or than there is memory.
  static std::unique_ptr<BloomFilter> Make(const BloomSettings& settings, uint64_t bytes_max);
  // Of bitmaps that were read. Null: they are not those of one filter with these settings, whose capacity and seed are the first
  // bitmap's.
  static std::unique_ptr<BloomFilter> Of(BloomSettings settings, std::vector<BloomBitmap> bitmaps);

  BloomHash HashOf(std::string_view item) const override {
    return HashOfItem(settings_.seed, item);
  }
  bool Contains(BloomHash hash) const override;
  ErrorText Add(BloomHash hash, uint64_t bytes_max) override;

  const BloomSettings& settings() const override { return settings_; }
  std::span<const BloomBitmap> bitmaps() const { return bitmaps_; }
  size_t CountBitmaps() const override { return bitmaps_.size(); }
  BloomPart PartAt(size_t index) const override;
  int64_t Capacity() const override;
  int64_t Items() const override;
  uint64_t ReportedBytes() const override;

  const NamedType& type() const override;
  size_t UsedBytes() const override;
  std::unique_ptr<Object> Copy() const override;
  size_t FreeEffort() const override;
  bool FreeSome(size_t effort) override;
  void Save(ValueWriter& out) const override;
  void MixInto(DatasetDigest& digest) const override;
  void EmitRebuild(std::string_view key, EmitCommand emit) const override;
  bool RebuildsByRestore() const override { return true; }

 private:
  BloomFilter(const BloomSettings& settings, std::vector<BloomBitmap> bitmaps);

  ErrorText Grow(uint64_t bytes_max);

  BloomSettings settings_;
  std::vector<BloomBitmap> bitmaps_;  // I1, I2
  size_t image_bytes_ = 0;            // of all bitmaps
};

extern const NamedType kBloomFilterType;

// How many items a filter with these settings can take, growing until it has `wanted`, or as far as it can.
struct BloomReach {
  int64_t capacity = 0;
  ErrorText stopped_by = kNoError;  // none: it reaches what was wanted
};
BloomReach ReachOf(const BloomSettings& settings, int64_t wanted, uint64_t bytes_max);

// The words of BF.LOAD: a version, and the filter as the crate `bincode` 1 writes valkey-bloom's.
std::string PackBloomFilter(const BloomFilter& filter);
// Null: `error` says why.
std::unique_ptr<BloomFilter> UnpackBloomFilter(std::string_view bytes, uint64_t bytes_max,
                                               ErrorText* error);

}  // namespace norn
