// The part of Db and Keyspace that keeps the counts of key groups (key_groups.h).

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/base/check.h"
#include "engine/keyspace/db.h"
#include "engine/keyspace/group_sampler.h"
#include "engine/keyspace/keyspace.h"

namespace norn {

void Db::AdoptGroups() {
  const KeyGroups* const groups = keyspace_->groups();
  std::unique_ptr<GroupCounts>& counts = contents_.groups;
  if (groups == nullptr) {
    counts.reset();
  } else if (counts == nullptr) {
    counts = std::make_unique<GroupCounts>(*groups, keyspace_->key_map(), contents_.tables);
  } else {
    counts->Adopt(*groups);
  }
}

[[gnu::noinline]] GroupCounters& Db::CountersOf(const Key& key) {
  return keyspace_->group_counters()[keyspace_->groups()->GroupOf(index_, key.bytes)];
}

size_t Db::CountInSomeGroups(GroupSet groups, bool volatile_only) const {
  CHECK(contents_.groups != nullptr);
  const GroupCounts& counts = *contents_.groups;
  return counts.CountOf(counts.groups().PrefixesOf(index_, groups), volatile_only);
}

size_t Db::SampleSomeGroups(Prng& prng, GroupSet groups, bool volatile_only, size_t count,
                            absl::FunctionRef<void(const Entry&)> visit) {
  CHECK(contents_.groups != nullptr);
  GroupCounts& counts = *contents_.groups;
  const PrefixSet prefixes = counts.groups().PrefixesOf(index_, groups);
  return GroupSampler(counts, prefixes, volatile_only, prng, visit).Sample(count);
}

void Keyspace::set_groups(std::shared_ptr<const KeyGroups> groups) {
  if (groups == groups_) return;
  // The databases still point to `old`.
  const std::shared_ptr<const KeyGroups> old = std::exchange(groups_, std::move(groups));
  std::vector<GroupCounters> counters(groups_ == nullptr ? 0 : groups_->size());
  for (uint32_t group = 0; old != nullptr && group < counters.size(); ++group) {
    if (const std::optional<uint32_t> before = old->Find((*groups_)[group].name))
      counters[group] = group_counters_[*before];
  }
  group_counters_ = std::move(counters);
  for (const auto& db : UsedDbs()) {
    if (db != nullptr) db->AdoptGroups();
  }
}

std::array<KeySums, KeyGroups::kSizeMax> Keyspace::SumGroups() const {
  CHECK(groups_ != nullptr);
  std::array<KeySums, KeyGroups::kSizeMax> sums;
  for (const auto& db : UsedDbs()) {
    if (db == nullptr) continue;
    const std::optional<uint32_t> of_db = groups_->GroupOfDb(db->index());
    for (uint32_t prefix = 0; prefix < groups_->prefix_count(); ++prefix)
      sums[of_db.value_or(groups_->GroupOfPrefix(prefix))] += db->contents_.groups->SumsOf(prefix);
  }
  return sums;
}

bool Keyspace::IsRecounting() const {
  return groups_ != nullptr && std::ranges::any_of(UsedDbs(), [](const auto& db) {
           return db != nullptr && !db->contents_.groups->is_complete();
         });
}

bool Keyspace::RecountSome(size_t keys) {
  CHECK(groups_ != nullptr);
  for (const auto& db : UsedDbs()) {
    GroupCounts* const counts = db == nullptr ? nullptr : db->contents_.groups.get();
    if (counts == nullptr || !counts->CanCount()) continue;
    counts->CountSome(keys);
    return false;
  }
  return true;
}

}  // namespace norn
