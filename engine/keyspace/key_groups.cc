#include "engine/keyspace/key_groups.h"

#include <algorithm>
#include <tuple>

#include "engine/base/check.h"
#include "engine/config/budget_plan.h"
#include "engine/config/options.h"

namespace norn {

std::shared_ptr<const KeyGroups> KeyGroups::Of(const config::Options& options) {
  return options.key_groups.empty() ? nullptr : std::make_shared<const KeyGroups>(options);
}

KeyGroups::KeyGroups(const config::Options& options) {
  using config::GroupPolicy;
  using config::MaxmemoryPolicy;
  std::vector<config::KeyGroup> given = options.key_groups;
  if (!std::ranges::contains(given, "*", &config::KeyGroup::Name)) given.emplace_back();
  CHECK(given.size() <= kSizeMax);
  const bool node_evicts = options.maxmemory_policy != MaxmemoryPolicy::kNoEviction;
  const uint64_t node_bytes =
      options.maxmemory != 0 ? options.maxmemory : config::MemoryLimit(options);
  for (const config::KeyGroup& group : given) {
    const uint32_t index = size();
    const uint64_t cap_bytes =
        group.cap_bytes + node_bytes / 100 * static_cast<uint64_t>(group.cap_percent);
    groups_.push_back({.name = group.Name(), .policy = group.policy, .cap_bytes = cap_bytes});
    if (cap_bytes != 0) capped_ |= BitOfIndex(index);
    if (group.policy == GroupPolicy::kEvict ||
        (group.policy == GroupPolicy::kDefault && node_evicts))
      evictable_ |= BitOfIndex(index);
    if (group.db) {
      db_groups_.emplace_back(DbIndex{*group.db}, index);
    } else {
      prefix_groups_.push_back(index);
    }
  }
  // The order is total, so that the order of the option does not cause a recount.
  std::ranges::sort(prefix_groups_, std::greater(), [&](uint32_t group) {
    return std::tuple(given[group].prefix.size(), std::string_view(given[group].prefix));
  });
  for (const uint32_t group : prefix_groups_) prefixes_.push_back(given[group].prefix);
  CHECK(prefixes_.back().empty());
  if (evictable_ != 0)
    policy_ = node_evicts ? options.maxmemory_policy : MaxmemoryPolicy::kAllKeysLru;
  if (evictable_ == BitOfIndex(size()) - 1) evictable_ = kAllGroups;
}

std::optional<uint32_t> KeyGroups::Find(std::string_view name) const {
  const auto found = std::ranges::find(groups_, name, &Group::name);
  if (found == groups_.end()) return std::nullopt;
  return static_cast<uint32_t>(found - groups_.begin());
}

std::optional<uint32_t> KeyGroups::GroupOfDb(DbIndex db) const {
  for (const auto& [its_db, group] : db_groups_) {
    if (its_db == db) return group;
  }
  return std::nullopt;
}

PrefixSet KeyGroups::PrefixesOf(DbIndex db, GroupSet groups) const {
  const std::optional<uint32_t> of_db = GroupOfDb(db);
  PrefixSet prefixes = 0;
  for (uint32_t prefix = 0; prefix < prefix_count(); ++prefix) {
    if ((groups & BitOfIndex(of_db.value_or(GroupOfPrefix(prefix)))) != 0)
      prefixes |= BitOfIndex(prefix);
  }
  return prefixes;
}

}  // namespace norn
