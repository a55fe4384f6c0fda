#pragma once
// One bitmap of a Bloom filter (B. H. Bloom, 1970): so many bits for so many items, and no false negatives. Sizes, positions and
// bytes are those of the crate `bloomfilter` 3, so that a bitmap goes to valkey-bloom and back as it is:
//
//     0        1             9             13          45
//     version  bitmap bytes  hashes (k)    seed        bits, from the lowest of the first byte on
//     1        u64           u32           32 bytes    little-endian all
//
//   I1  an item's positions are hash_i mod bits, i < k: first, second, then first + i * second, less 2^64 - 59 where that fits
//   I2  items() <= capacity()

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "engine/families/bloom/bloom_hash.h"
#include "engine/structs/zeroed_block.h"

namespace norn {

// x mod n, for an n that is known long before x, by four multiplications (D. Lemire et al., "Faster Remainder by Direct
// Computation", 2019). A division takes longer than the rest of a look at a bit.
class Remainder {
 public:
  // Requires n > 1.
  explicit Remainder(uint64_t n) : n_(n), inverse_(~Wide{0} / n + 1) {}

  uint64_t Of(uint64_t x) const {
    const Wide fraction = inverse_ * x;
    const Wide low = (fraction & UINT64_MAX) * n_ >> 64;
    return static_cast<uint64_t>(((fraction >> 64) * n_ + low) >> 64);
  }

 private:
  using Wide = unsigned __int128;

  uint64_t n_;
  Wide inverse_;
};

class BloomBitmap {
 public:
  static constexpr size_t kHeaderBytes = 45;

  // For `capacity` items of which one in 1 / error_rate others is taken. UINT64_MAX: more than can be said.
  // Requires capacity > 0, 0 < error_rate < 1.
  static uint64_t BytesFor(int64_t capacity, double error_rate);

  // Empty. nullopt: there is no memory for it.
  static std::optional<BloomBitmap> Make(int64_t capacity, double error_rate,
                                         const BloomSeed& seed);
  // From what image() gave, here or in valkey-bloom. nullopt: it is damaged, or I2 would not hold.
  static std::optional<BloomBitmap> Read(std::optional<ZeroedBlock> block, int64_t capacity,
                                         int64_t items);

  bool Contains(BloomHash hash) const;
  // Requires !full().
  void Add(BloomHash hash);

  int64_t capacity() const { return capacity_; }
  int64_t items() const { return items_; }
  bool full() const { return items_ >= capacity_; }
  uint32_t hashes() const { return hashes_; }
  BloomSeed seed() const;
  // Header and bits, as above.
  std::string_view image() const { return image_.bytes(); }

  // Where the image is, for freeing it in steps.
  ZeroedBlock& block() { return image_; }
  const ZeroedBlock& block() const { return image_; }

 private:
  BloomBitmap(ZeroedBlock image, uint32_t hashes, int64_t capacity, int64_t items)
      : image_(std::move(image)),
        bits_(8 * (image_.size() - kHeaderBytes)),
        hashes_(hashes),
        capacity_(capacity),
        items_(items) {}

  uint64_t PositionOf(BloomHash hash, uint32_t i) const;

  ZeroedBlock image_;
  Remainder bits_;
  uint32_t hashes_;
  int64_t capacity_;
  int64_t items_;
};

}  // namespace norn
