#pragma once
// One executor's copies of the strings that it reads most from contended shards. Reading a copy writes no shared memory.
//
//   C1  A copy is made under its shard's token, with a stamp (copy_versions.h).
//   C2  A write makes that stamp stale before it changes the key.
//   C3  A holder that may show its work before it ends, as a transaction does by a message, or that changes the node's rules, makes all
//       stamps of its shards stale when it takes their tokens (T2 of engine/shard/state/token_set.h).
//   C4  A copy ends when its key expires, and when a read would change the key's access time or frequency.
//
// The table is direct-mapped, and a majority vote among the reads picks the key of each slot. Never parks.

#include <absl/container/inlined_vector.h>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>
#include "engine/keyspace/access.h"
#include "engine/keyspace/string_lender.h"
#include "engine/shard/copies/copy_versions.h"

namespace norn {

class HotCopies {
 public:
  // Longer strings are lent to replies.
  static constexpr size_t kValueBytesMax = StringLender::kBytesMin - 1;

  HotCopies(env::Executor& executor, uint32_t shard_count)
      : executor_(executor), shard_count_(shard_count) {}

  // Another fiber held the token when a read wanted it. Allows copies of that shard's strings for a while.
  void NoteContended(uint32_t shard, Instant now);
  // Tells whether any shard is contended. All calls up to Add require that.
  bool IsActive(Instant now) const { return now < active_until_; }
  bool IsContended(uint32_t shard, Instant now) const { return now < contended_until_[shard]; }

  // False: Find would find nothing.
  bool MayHave(uint64_t hash) const {
    const Tag tag = tags_[SlotOf(hash)];
    return tag.filled && tag.hash == TagOf(hash);
  }
  // The view is valid until the next Add or Clear. After a miss, MayHave is false.
  std::optional<std::string_view> Find(const Key& key, DbIndex db, int64_t now_ms);

  // Counts a read under the token. Returns true if the key is worth a copy.
  bool Vote(uint64_t hash);
  struct Source {
    const Entry& entry;
    const AccessPolicy& policy;
    CopyVersions& versions;
  };
  // Copies a key that has won its vote, if it can be copied and all copies fit into `bytes_max`. Requires its token.
  void Add(const Key& key, DbIndex db, const Source& source, int64_t now_ms, size_t bytes_max);

  // Frees all copies. Hot keys are copied again at their next read.
  void Clear();
  size_t used_bytes() const { return used_bytes_; }

 private:
  static constexpr size_t kSlots = 1024;

  struct Tag {
    uint16_t hash = 0;
    uint8_t votes = 0;
    bool filled = false;
  };
  struct Copy {
    CopyVersions::Stamp stamp;
    int64_t from_ms = 0;
    int64_t until_ms = 0;  // C4
    DbIndex db;
    uint32_t key_bytes = 0;
    absl::InlinedVector<char, 80> bytes;  // the key, then the value
  };

  static size_t SlotOf(uint64_t hash) { return (hash >> 32) % kSlots; }
  static uint16_t TagOf(uint64_t hash) { return static_cast<uint16_t>(hash >> 48); }

  env::Executor& executor_;
  const uint32_t shard_count_;
  Instant active_until_ = Instant::Past();
  // Empty until the first contention.
  std::vector<Instant> contended_until_;  // by shard
  std::vector<Tag> tags_;
  std::vector<std::unique_ptr<Copy>> copies_;
  size_t used_bytes_ = 0;
};

}  // namespace norn
