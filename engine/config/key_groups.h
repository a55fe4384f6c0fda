#pragma once
// The value of key-groups, and what follows from it for the other options. special.cc parses it.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/config/fwd.h"

namespace norn::config {

inline constexpr size_t kKeyGroupsMax = 32;
inline constexpr size_t kGroupPrefixBytesMax = 128;

enum class GroupPolicy : uint8_t { kDefault, kEvict, kNoEviction };

// Returns the word of the option: default, evict or noeviction.
std::string_view GroupPolicyName(GroupPolicy policy);

struct KeyGroup {
  // Returns the selector: `db=1`, `cache:*` or `*`.
  std::string Name() const;
  bool operator==(const KeyGroup&) const = default;

  std::optional<uint32_t> db;
  std::string prefix;       // empty with `db`, and for the group of all other keys
  uint64_t cap_bytes = 0;   // 0: none, or cap_percent applies
  int64_t cap_percent = 0;  // of maxmemory
  GroupPolicy policy = GroupPolicy::kDefault;
};

// Tells whether a group has the policy noeviction.
bool HasProtectedGroup(const Options& options);

// Returns why the groups do not fit the other options; empty: they do.
std::string WhyKeyGroupsAreInvalid(const Options& options);

}  // namespace norn::config
