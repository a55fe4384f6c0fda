#include "engine/exec/partition/locks/partition_flags.h"

#include <algorithm>

#include "engine/exec/partition/locks/shared_sum.h"

namespace norn {
namespace {

// This bit is set in every word, so that no word is ever 0. Executor::CompareAndSwap may let other
// executors run when it expects 0.
constexpr uint64_t kFlagWordMark = uint64_t{1} << 32;

}  // namespace

PartitionFlags::PartitionFlags(env::Executor& executor, uint32_t count) : executor_(executor) {
  for (uint32_t first = 0; first < count; first += kFlagsPerWord) {
    const uint32_t flags = std::min(count - first, kFlagsPerWord);
    words_.push_back({kFlagWordMark | ((uint64_t{1} << flags) - 1)});
  }
}

uint32_t PartitionFlags::Load(uint32_t word) {
  return static_cast<uint32_t>(LoadWord(executor_, &words_[word]));
}

void PartitionFlags::Change(uint32_t index, bool set) {
  env::SharedWord* const word = &words_[index / kFlagsPerWord];
  const uint64_t bit = uint64_t{1} << (index % kFlagsPerWord);
  for (uint64_t seen = LoadWord(executor_, word); ((seen & bit) != 0) != set;) {
    const uint64_t found = executor_.CompareAndSwap(word, seen, seen ^ bit);
    if (found == seen) return;
    seen = found;
  }
}

std::optional<uint32_t> PartitionFlags::Next(uint32_t from) {
  uint32_t wanted = UINT32_MAX << (from % kFlagsPerWord);
  for (uint32_t word = from / kFlagsPerWord; word < words_.size(); ++word) {
    const uint32_t bits = Load(word) & wanted;
    if (bits != 0) return word * kFlagsPerWord + static_cast<uint32_t>(std::countr_zero(bits));
    wanted = UINT32_MAX;
  }
  return std::nullopt;
}

}  // namespace norn
