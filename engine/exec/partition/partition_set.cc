#include "engine/exec/partition/partition_set.h"

#include <array>
#include <bit>
#include <numeric>
#include <ranges>

namespace norn {

std::vector<uint32_t> EveryPartition(uint32_t count) {
  // Every command on all partitions needs this list, and copying is faster than counting.
  static constexpr auto kUsual = [] {
    std::array<uint32_t, 1024> numbers{};
    std::ranges::iota(numbers, 0U);
    return numbers;
  }();
  if (count > kUsual.size()) return {std::from_range, std::views::iota(0U, count)};
  return {kUsual.begin(), kUsual.begin() + count};
}

void PartitionSet::AddAll() {
  for (uint32_t partition = 0; !full(); ++partition) Add(partition);
}

void PartitionSet::AddChannel(ChannelKind kind, std::string_view name, const KeyspaceView& view) {
  if (StandsInEveryShard(kind, name)) return AddAll();
  Add(view.ShardOf(view.MakeKey(name)));
}

std::vector<uint32_t> PartitionSet::Ascending() const {
  std::vector<uint32_t> partitions(size_);
  auto next = partitions.begin();
  for (uint32_t word = 0; next != partitions.end(); ++word) {
    for (uint64_t bits = words_[word]; bits != 0; bits &= bits - 1) {
      *next++ = word * 64 + static_cast<uint32_t>(std::countr_zero(bits));
    }
  }
  return partitions;
}

}  // namespace norn
