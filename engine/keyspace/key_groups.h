#pragma once
// KeyGroups: the option key-groups in the form that the keyspace needs. It says to which group a key
// belongs, and what the groups' caps and policies are. An object never changes, and all threads
// share it.
//
// A key belongs to its database's group, else to the group of its longest prefix, else to `*`.
// Databases count their keys by prefix (group_counts.h), and the counts are mapped to groups only
// when they are summed. So SWAPDB needs no recount.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/ids.h"
#include "engine/config/key_groups.h"
#include "engine/config/option_values.h"

namespace norn {

// Sets of groups and of prefixes have one bit for each index.
using GroupSet = uint64_t;
using PrefixSet = uint64_t;
inline constexpr GroupSet kAllGroups = UINT64_MAX;

constexpr uint64_t BitOfIndex(uint32_t index) { return uint64_t{1} << index; }

// Calls visit(index) for each member of the set, in ascending order.
template <typename Visit>
void ForEachIndex(uint64_t set, const Visit& visit) {
  for (; set != 0; set &= set - 1) visit(static_cast<uint32_t>(std::countr_zero(set)));
}

// Keys, and the memory that SumsOfKey (group_counts.h) gives them.
struct KeySums {
  KeySums& operator+=(const KeySums& other) {
    keys += other.keys;
    deadlines += other.deadlines;
    bytes += other.bytes;
    return *this;
  }
  bool operator==(const KeySums&) const = default;
  uint64_t Count(bool volatile_only) const { return volatile_only ? deadlines : keys; }

  uint64_t keys = 0;
  uint64_t deadlines = 0;  // the keys with a TTL
  uint64_t bytes = 0;
};

// The events of a group since it was defined, or since CONFIG RESETSTAT.
struct GroupCounters {
  GroupCounters& operator+=(const GroupCounters& other) {
    hits += other.hits;
    misses += other.misses;
    evicted_keys += other.evicted_keys;
    rejected_writes += other.rejected_writes;
    return *this;
  }

  uint64_t hits = 0;
  uint64_t misses = 0;
  uint64_t evicted_keys = 0;
  uint64_t rejected_writes = 0;  // at its cap
};

class KeyGroups {
 public:
  // The groups of the option, and `*`.
  static constexpr size_t kSizeMax = config::kKeyGroupsMax + 1;

  struct Group {
    bool operator==(const Group&) const = default;

    std::string name;
    config::GroupPolicy policy = config::GroupPolicy::kDefault;
    uint64_t cap_bytes = 0;  // 0: none
  };

  // Returns null if key-groups is empty.
  static std::shared_ptr<const KeyGroups> Of(const config::Options& options);
  explicit KeyGroups(const config::Options& options);
  bool operator==(const KeyGroups&) const = default;

  // The groups have the order of the option. `*` comes last unless the option names it.
  uint32_t size() const { return static_cast<uint32_t>(groups_.size()); }
  const Group& operator[](uint32_t group) const { return groups_[group]; }
  std::optional<uint32_t> Find(std::string_view name) const;
  GroupSet capped() const { return capped_; }
  // Returns the groups that eviction may take keys from; kAllGroups if that is every one.
  GroupSet evictable() const { return evictable_; }
  // Returns the policy by which those groups evict; kNoEviction if there is none.
  config::MaxmemoryPolicy policy() const { return policy_; }

  // The last prefix is empty, so each key has one.
  uint32_t prefix_count() const { return static_cast<uint32_t>(prefixes_.size()); }
  bool HasPrefixesOf(const KeyGroups& other) const { return prefixes_ == other.prefixes_; }
  // Returns the index of the key's longest prefix.
  uint32_t PrefixOf(std::string_view key) const {
    uint32_t prefix = 0;
    while (!key.starts_with(prefixes_[prefix])) ++prefix;
    return prefix;
  }
  // Returns the prefixes whose keys in `db` belong to one of `groups`.
  PrefixSet PrefixesOf(DbIndex db, GroupSet groups) const;

  // Returns the group that has the whole database, if there is one.
  std::optional<uint32_t> GroupOfDb(DbIndex db) const;
  // Returns the group of a prefix's keys in any other database.
  uint32_t GroupOfPrefix(uint32_t prefix) const { return prefix_groups_[prefix]; }
  uint32_t GroupOf(DbIndex db, std::string_view key) const {
    const std::optional<uint32_t> group = GroupOfDb(db);
    return group ? *group : GroupOfPrefix(PrefixOf(key));
  }

 private:
  std::vector<Group> groups_;
  std::vector<std::string> prefixes_;    // the longest first
  std::vector<uint32_t> prefix_groups_;  // by prefix
  std::vector<std::pair<DbIndex, uint32_t>> db_groups_;
  GroupSet capped_ = 0;
  GroupSet evictable_ = 0;
  config::MaxmemoryPolicy policy_ = config::MaxmemoryPolicy::kNoEviction;
};

}  // namespace norn
