#include "engine/config/key_groups.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "engine/config/options.h"

namespace norn::config {

std::string_view GroupPolicyName(GroupPolicy policy) {
  constexpr auto kNames = std::to_array<std::string_view>({"default", "evict", "noeviction"});
  return kNames.at(std::to_underlying(policy));
}

std::string KeyGroup::Name() const { return db ? fmt::format("db={}", *db) : prefix + '*'; }

bool HasProtectedGroup(const Options& options) {
  return std::ranges::contains(options.key_groups, GroupPolicy::kNoEviction, &KeyGroup::policy);
}

std::string WhyKeyGroupsAreInvalid(const Options& options) {
  for (const KeyGroup& group : options.key_groups) {
    if (group.db && std::cmp_greater_equal(*group.db, options.databases)) {
      return fmt::format("key-groups names '{}', but the highest database is {}", group.Name(),
                         options.databases - 1);
    }
  }
  return {};
}

}  // namespace norn::config
