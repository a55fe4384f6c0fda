#pragma once
// Builds lists of partitions in ascending order, which is the order in which their locks are taken
// (lock_set.h).

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "engine/command/command.h"
#include "engine/pubsub/channel_kind.h"

namespace norn {

// A set of partitions, stored as one bit for each partition of the node.
class PartitionSet {
 public:
  explicit PartitionSet(uint32_t count) : words_((count + 63) / 64), count_(count) {}

  bool empty() const { return size_ == 0; }
  bool full() const { return size_ == count_; }
  void Add(uint32_t partition) {
    uint64_t& word = words_[partition / 64];
    size_ += static_cast<uint32_t>(~word >> (partition % 64) & 1);
    word |= uint64_t{1} << (partition % 64);
  }
  void Add(std::span<const uint32_t> partitions) {
    for (const uint32_t partition : partitions) Add(partition);
  }
  void AddAll();
  // Adds the partitions that must be locked to change the subscriptions to a channel or pattern.
  void AddChannel(ChannelKind kind, std::string_view name, const KeyspaceView& view);

  std::vector<uint32_t> Ascending() const;

 private:
  absl::InlinedVector<uint64_t, 16> words_;
  uint32_t count_;
  uint32_t size_ = 0;
};

// Returns the partitions 0 to count - 1, in ascending order.
std::vector<uint32_t> EveryPartition(uint32_t count);

}  // namespace norn
