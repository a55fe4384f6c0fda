#pragma once
// A command on its way to its handler: the row, the words, and what routing found out. The words belong to the
// connection's input (or a transaction's queue) and outlive the run.

#include <cstdint>
#include <span>
#include <string_view>

#include "engine/command/command.h"

namespace norn {

// Whether it can have a part in the replication stream, which WAIT then waits for.
inline bool Reaches(const CommandSpec& spec) {
  return (spec.flags & (kWrite | kMayReplicate)) != 0;
}

struct CommandRef {
  const CommandSpec* spec = nullptr;
  const std::string_view* words = nullptr;
  uint32_t word_count = 0;
  uint32_t partition = 0;       // where its keys live, when one partition has them all
  uint64_t first_key_hash = 0;  // with has_first_key_hash
  SlotId first_key_slot = {};   // the same; 0 unless keys are kept by slot
  bool has_first_key_hash = false;
  bool reads_copy = false;  // in a wave, which does not hold its lock

  bool is_repeated = false;  // the next command is of the same kind, and both are short
  size_t request_bytes = 0;
  // Session::rights when its user was found to be allowed to run it; 0: that has to be asked.
  uint32_t rights = 0;
  // Of its keys, in cluster mode, where somebody must ask under the locks whether it may run here (redirect.h).
  static constexpr uint16_t kNoSlot = UINT16_MAX;
  uint16_t slot = kNoSlot;
  bool spans_slots = false;  // with a slot, in a cluster without slot rules: it may touch others

  bool has_slot() const { return slot != kNoSlot; }

  void NoteNext(const CommandRef& next) {
    constexpr size_t kShortBytes = 2048;
    is_repeated = spec == next.spec && spec->Has(kConstantTime) &&
                  request_bytes + next.request_bytes < kShortBytes;
  }

  // Does what RouteToOnePartition would do for a command whose only key is `key`.
  void RouteByKey(const Key& key, const KeyMap& map) {
    first_key_hash = key.hash;
    first_key_slot = key.slot;
    has_first_key_hash = true;
    partition = map.ShardOf(key);
  }

  // The first key without its bytes: enough to prefetch it and to find its partition. With has_first_key_hash.
  Key FirstKey() const { return Key{{}, first_key_hash, first_key_slot}; }
  std::span<const std::string_view> Words() const { return {words, word_count}; }
};

}  // namespace norn
