#include "engine/keyspace/field_expiry_index.h"

#include <algorithm>

#include "engine/base/allocation.h"
#include "engine/base/check.h"
#include "engine/structs/block_mover.h"

namespace norn {
namespace {

constexpr size_t kIndexBlockItemsMax = 256;
constexpr size_t kIndexBlocksMovedAtOnce = 16;

template <typename Vector>
auto IteratorAt(Vector& items, size_t index) {
  return items.begin() + static_cast<ptrdiff_t>(index);
}

}  // namespace

FieldExpiryIndex::Item::Item(int64_t time_ms, const Key& key)
    : time_and_slot_(std::min(static_cast<uint64_t>(time_ms), UINT64_MAX >> kSlotBits)
                         << kSlotBits |
                     key.slot.value),
      key_hash_(key.hash) {
  CHECK(time_ms >= 0);
}

size_t FieldExpiryIndex::BlockFor(const Item& item) const {
  const auto is_below = [&](const Block& block) { return block.back() < item; };
  return static_cast<size_t>(std::ranges::partition_point(blocks_, is_below) - blocks_.begin());
}

bool FieldExpiryIndex::Contains(const Item& item) const {
  const size_t index = BlockFor(item);
  return index < blocks_.size() && std::ranges::binary_search(blocks_[index], item);
}

std::optional<FieldExpiryIndex::Item> FieldExpiryIndex::Next(
    const std::optional<Item>& after) const {
  if (!after) return size_ == 0 ? std::nullopt : std::optional(blocks_[0][0]);
  const auto block =
      std::ranges::partition_point(blocks_, [&](const Block& b) { return b.back() <= *after; });
  if (block == blocks_.end()) return std::nullopt;
  return *std::ranges::upper_bound(*block, *after);
}

void FieldExpiryIndex::Add(const Item& item) {
  size_t index = 0;
  if (blocks_.empty()) {
    blocks_.emplace_back();
  } else {
    index = std::min(BlockFor(item), blocks_.size() - 1);
  }
  if (blocks_[index].size() == kIndexBlockItemsMax) {
    // Times mostly ascend, so few further items will come to the front of the last block.
    const bool is_last = index + 1 == blocks_.size();
    SplitBlock(index, is_last ? kIndexBlockItemsMax * 7 / 8 : kIndexBlockItemsMax / 2);
    if (blocks_[index].back() < item) ++index;
  }
  Block& block = blocks_[index];
  if (block.size() == block.capacity()) SetCapacity(block, block.size() + 1);
  block.insert(std::ranges::upper_bound(block, item), item);
  ++size_;
}

void FieldExpiryIndex::Remove(const Item& item) {
  const size_t index = BlockFor(item);
  CHECK(index < blocks_.size());
  Block& block = blocks_[index];
  const auto at = std::ranges::lower_bound(block, item);
  CHECK(*at == item);
  block.erase(at);
  --size_;
  if (block.empty()) return EraseBlock(index);
  if (index > 0 && blocks_[index - 1].size() + block.size() <= kIndexBlockItemsMax / 2) {
    Block& previous = blocks_[index - 1];
    SetCapacity(previous, previous.size() + block.size());
    previous.insert(previous.end(), block.begin(), block.end());
    return EraseBlock(index);
  }
  if (block.size() * 3 <= block.capacity() * 2) SetCapacity(block, block.size());
}

void FieldExpiryIndex::SetCapacity(Block& block, size_t items) {
  Block resized;
  resized.reserve(AllocationBytes(items * sizeof(Item)) / sizeof(Item));
  resized.assign(block.begin(), block.end());
  capacity_ = capacity_ - block.capacity() + resized.capacity();
  block.swap(resized);
}

void FieldExpiryIndex::SplitBlock(size_t index, size_t kept_items) {
  Block& upper = *blocks_.emplace(IteratorAt(blocks_, index + 1));
  Block& lower = blocks_[index];
  SetCapacity(upper, lower.size() - kept_items);
  upper.assign(IteratorAt(lower, kept_items), lower.end());
  lower.erase(IteratorAt(lower, kept_items), lower.end());
  SetCapacity(lower, kept_items);
}

void FieldExpiryIndex::EraseBlock(size_t index) {
  capacity_ -= blocks_[index].capacity();
  blocks_.erase(IteratorAt(blocks_, index));
  if (blocks_.size() < blocks_.capacity() / 4) blocks_.shrink_to_fit();
}

bool FieldExpiryIndex::MoveSome(size_t* block, BlockMover& mover) {
  const size_t end = std::min(*block + kIndexBlocksMovedAtOnce, blocks_.size());
  for (; *block < end; ++*block) mover.Move(blocks_[*block]);
  return end == blocks_.size();
}

void FieldExpiryIndex::CheckInvariants() const {
  size_t size = 0;
  size_t capacity = 0;
  const Item* last = nullptr;
  for (const Block& block : blocks_) {
    CHECK(!block.empty());  // I1
    CHECK(block.size() <= kIndexBlockItemsMax);
    CHECK(std::ranges::is_sorted(block));
    CHECK(last == nullptr || *last <= block.front());
    last = &block.back();
    size += block.size();
    capacity += block.capacity();
  }
  CHECK(size == size_);
  CHECK(capacity == capacity_);
}

}  // namespace norn
