#pragma once
// Mover: copies blocks of memory out of pages that deletions have left nearly empty, so that the allocator can give those back.
// No reply and no count of bytes depends on a move.

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "absl/functional/function_ref.h"
#include "engine/search/base/pace.h"

namespace norn::search {

class Mover {
 public:
  // Is asked with an address within an allocation, and its size.
  using IsStranded = absl::FunctionRef<bool(const void*, size_t)>;

  // Both outlive it.
  Mover(IsStranded is_stranded, Pace& pace) : is_stranded_(is_stranded), pace_(pace) {}

  bool ShouldMove(const void* block, size_t bytes) {
    if (bytes == 0 || bytes > kBlockBytesMax) return false;
    pace_.Step(kStepsPerBlock + bytes / 64);
    return is_stranded_(block, bytes);
  }

  // Moves the elements of a vector or string, unless they lie within the object.
  template <typename List>
  void Move(List& list) {
    if (list.capacity() <= List().capacity()) return;
    if (!ShouldMove(list.data(), list.capacity() * sizeof(*list.data()))) return;
    List fresh;
    fresh.reserve(list.capacity());
    for (auto& item : list) fresh.push_back(std::move(item));
    list.swap(fresh);
  }

  template <typename Item>
  void Move(std::unique_ptr<Item[]>& items, size_t count) {
    if (!ShouldMove(items.get(), count * sizeof(Item))) return;
    auto fresh = std::make_unique_for_overwrite<Item[]>(count);
    std::copy_n(items.get(), count, fresh.get());
    items = std::move(fresh);
  }

  // Moves an Abseil hash table that is at least a quarter full. Its capacity differs between processes, so only its size decides.
  template <typename Table>
  void MoveTable(Table& table) {
    if (table.empty()) return;
    const size_t bytes_max = 4 * table.size() * (sizeof(*table.begin()) + 1);
    if (ShouldMove(&*table.begin(), bytes_max)) Table(table).swap(table);
  }

 private:
  // Larger blocks have pages of their own.
  static constexpr size_t kBlockBytesMax = 14 * 1024;
  static constexpr size_t kStepsPerBlock = 8;

  const IsStranded is_stranded_;
  Pace& pace_;
};

}  // namespace norn::search
