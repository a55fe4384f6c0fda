#pragma once
// The hashes of a database that have fields with TTLs, ordered by the time at which the first of those may expire.
//
// An item names its key by hash value and slot, so it takes 16 bytes and stays valid when the entry moves. Items lie in sorted
// blocks of at most 4 KB, which grow and shrink with their contents.
//
//   I1  No block is empty, and the items of all blocks, read in order, do not descend. Equal items may occur.
//
// Runs under the shard's token; never parks.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "engine/keyspace/key_map.h"

namespace norn {

class BlockMover;

class FieldExpiryIndex {
 public:
  class Item {
   public:
    // Requires time_ms >= 0. A time beyond 48 bits is rounded down.
    Item(int64_t time_ms, const Key& key);

    int64_t time_ms() const { return static_cast<int64_t>(time_and_slot_ >> kSlotBits); }
    SlotId slot() const { return SlotId{static_cast<uint16_t>(time_and_slot_)}; }
    uint64_t key_hash() const { return key_hash_; }
    friend std::strong_ordering operator<=>(const Item&, const Item&) = default;

   private:
    static constexpr int kSlotBits = 16;

    uint64_t time_and_slot_;
    uint64_t key_hash_;
  };

  FieldExpiryIndex() = default;
  // Leaves `other` empty.
  FieldExpiryIndex(FieldExpiryIndex&& other) noexcept
      : blocks_(std::exchange(other.blocks_, {})),
        size_(std::exchange(other.size_, 0)),
        capacity_(std::exchange(other.capacity_, 0)) {}
  FieldExpiryIndex& operator=(FieldExpiryIndex&&) = delete;

  size_t size() const { return size_; }
  uint64_t UsedBytes() const { return capacity_ * sizeof(Item) + blocks_.size() * sizeof(Block); }
  bool HasDue(int64_t now_ms) const { return size_ > 0 && blocks_[0][0].time_ms() <= now_ms; }
  bool Contains(const Item& item) const;
  // Returns the first item above `after`, or without that the first of all.
  std::optional<Item> Next(const std::optional<Item>& after) const;

  void Add(const Item& item);
  // Requires Contains(item).
  void Remove(const Item& item);

  // Moves a few blocks from `*block` on (0: the start) out of sparse pages. Returns true at the end.
  bool MoveSome(size_t* block, BlockMover& mover);

  void CheckInvariants() const;  // for tests

 private:
  using Block = std::vector<Item>;

  // Returns the first block whose last item is not below `item`, or blocks_.size().
  size_t BlockFor(const Item& item) const;
  // Gives the block the smallest allocation that holds so many items.
  void SetCapacity(Block& block, size_t items);
  void SplitBlock(size_t index, size_t kept_items);
  void EraseBlock(size_t index);

  std::vector<Block> blocks_;
  size_t size_ = 0;
  size_t capacity_ = 0;  // of all blocks, in items
};

}  // namespace norn
