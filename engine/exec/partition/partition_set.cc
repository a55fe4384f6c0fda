#include "engine/exec/partition/partition_set.h"

#include <bit>
#include <ranges>

namespace norn {

std::vector<uint32_t> EveryPartition(uint32_t count) {
  return {std::from_range, std::views::iota(0U, count)};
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
