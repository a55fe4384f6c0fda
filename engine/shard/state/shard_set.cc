#include "engine/shard/state/shard_set.h"

#include <bit>
#include <numeric>

namespace norn {

std::vector<uint32_t> EveryShard(uint32_t count) {
  std::vector<uint32_t> all(count);
  std::iota(all.begin(), all.end(), 0u);
  return all;
}

void ShardSet::AddAll() {
  for (uint32_t shard = 0; !full(); ++shard) Add(shard);
}

void ShardSet::AddChannel(ChannelKind kind, std::string_view name, const KeyspaceView& view) {
  if (StandsInEveryShard(kind, name)) return AddAll();
  Add(view.ShardOf(view.MakeKey(name)));
}

std::vector<uint32_t> ShardSet::Ascending() const {
  std::vector<uint32_t> shards(size_);
  auto next = shards.begin();
  for (uint32_t word = 0; next != shards.end(); ++word) {
    for (uint64_t bits = words_[word]; bits != 0; bits &= bits - 1) {
      *next++ = word * 64 + static_cast<uint32_t>(std::countr_zero(bits));
    }
  }
  return shards;
}

}  // namespace norn
