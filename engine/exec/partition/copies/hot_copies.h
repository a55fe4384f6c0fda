#pragma once
// HotCopies: one executor's cache of the strings that it reads most often from contended
// partitions. Reading a copy writes no shared memory.
//
//   C1  A copy is made under its partition's lock, and carries a stamp (copy_versions.h).
//   C2  A write invalidates the stamp before it changes the key.
//   C3  Some lock holders invalidate all stamps of their partitions as soon as they take the locks
//       (T2 of engine/exec/partition/lock_set.h): holders whose work can become visible before they
//       finish, such as a transaction that publishes a message, and holders that change the node's
//       rules for commands.
//   C4  A copy becomes invalid when its key expires, and when a read would change the key's access
//       time or frequency.
//
// The table is direct-mapped, and a majority vote among the reads chooses the key for each table
// slot. No method parks.

#include <absl/container/inlined_vector.h>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>
#include "engine/exec/partition/copies/copy_versions.h"
#include "engine/keyspace/access.h"
#include "engine/keyspace/string_lender.h"

namespace norn {

class HotCopies {
 public:
  // The longest string that is copied. Longer strings are lent to replies instead.
  static constexpr size_t kValueBytesMax = StringLender::kBytesMin - 1;

  HotCopies(env::Executor& executor, uint32_t shard_count)
      : executor_(executor), partition_count_(shard_count) {}

  // Records that a read found the partition's lock held by another fiber. The partition then counts
  // as contended for a while, which allows copies of its strings.
  void NoteContended(uint32_t partition, Instant now);
  // Returns true if any partition is contended. IsContended, MayHave, Find, Vote and Add may be
  // called only if it does.
  bool IsActive(Instant now) const { return now < active_until_; }
  bool IsContended(uint32_t partition, Instant now) const {
    return now < contended_until_[partition];
  }

  // A fast filter: if this returns false, Find would find nothing.
  bool MayHave(uint64_t hash) const {
    const Tag tag = tags_[SlotOf(hash)];
    return tag.filled && tag.hash == TagOf(hash);
  }
  // Returns the copied value of `key`, or nullopt if there is no valid copy. The view is valid
  // until the next Add or Clear. After a miss, MayHave returns false for the key.
  std::optional<std::string_view> Find(const Key& key, DbIndex db, int64_t now_ms);

  // Counts a read that took the partition's lock. Returns true if the key should now be copied.
  bool Vote(uint64_t hash);
  struct Source {
    const Entry& entry;
    const AccessPolicy& policy;
    CopyVersions& versions;
  };
  // Copies a key for which Vote returned true. Does nothing if the key cannot be copied, or if all
  // copies together would exceed `bytes_max`. Requires the lock of the key's partition.
  void Add(const Key& key, DbIndex db, const Source& source, int64_t now_ms, size_t bytes_max);

  // Frees all copies. The votes remain, so hot keys are copied again at their next read.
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
    absl::InlinedVector<char, 80> bytes;  // the key, followed by the value
  };

  static size_t SlotOf(uint64_t hash) { return (hash >> 32) % kSlots; }
  static uint16_t TagOf(uint64_t hash) { return static_cast<uint16_t>(hash >> 48); }

  env::Executor& executor_;
  const uint32_t partition_count_;
  Instant active_until_ = Instant::Past();
  // These three vectors are empty until the first NoteContended.
  std::vector<Instant> contended_until_;  // indexed by partition
  std::vector<Tag> tags_;
  std::vector<std::unique_ptr<Copy>> copies_;
  size_t used_bytes_ = 0;
};

}  // namespace norn
