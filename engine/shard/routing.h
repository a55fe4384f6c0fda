#pragma once
// Which shards a command needs.

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "engine/pubsub/channel_kind.h"
#include "engine/shard/command_ref.h"

namespace norn {

// Shards, each once: one bit for each shard of the node.
class ShardSet {
 public:
  explicit ShardSet(uint32_t count) : words_((count + 63) / 64), count_(count) {}

  bool empty() const { return size_ == 0; }
  bool full() const { return size_ == count_; }
  void Add(uint32_t shard) {
    uint64_t& word = words_[shard / 64];
    size_ += static_cast<uint32_t>(~word >> (shard % 64) & 1);
    word |= uint64_t{1} << (shard % 64);
  }
  void Add(std::span<const uint32_t> shards) {
    for (const uint32_t shard : shards) Add(shard);
  }
  void AddAll();
  // Those whose tokens a change of its subscriptions needs.
  void AddChannel(ChannelKind kind, std::string_view name, const KeyspaceView& view);

  std::vector<uint32_t> Ascending() const;

 private:
  absl::InlinedVector<uint64_t, 16> words_;
  uint32_t count_;
  uint32_t size_ = 0;
};

// All of them, in order.
std::vector<uint32_t> EveryShard(uint32_t count);

// Sorted, distinct. Every shard where the key specs do not decide (the handler will then say what is wrong).
std::vector<uint32_t> ShardsOf(const CommandRef& command, const KeyspaceView& view);

// The same without the shards that kFollowsLinks adds.
std::vector<uint32_t> OwnShardsOf(const CommandRef& command, const KeyspaceView& view);

// Returns whether the command may need shards besides its own. In a cluster, linked keys share a slot.
inline bool MayFollowLinks(const CommandSpec& spec, const KeyMap& map) {
  return spec.Has(kFollowsLinks) && !map.slots && map.shard_count > 1;
}

// Fills `first_key_hash`, `first_key_slot` and, when all keys live in one shard, `shard`. False: several shards, or none. Allocates nothing
// for commands with simple key positions.
bool RouteToOneShard(CommandRef& command, const KeyspaceView& view);

}  // namespace norn
