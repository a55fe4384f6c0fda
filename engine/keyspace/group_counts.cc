#include "engine/keyspace/group_counts.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/keyspace/db.h"

namespace norn {
namespace {

constexpr uint64_t kTableBytesPerKey = 16;
// A candidate list holds this fraction of its database's keys, or its partition's share of
// kListedKeysOfNode if that is more.
constexpr size_t kKeysPerListed = 128;
constexpr size_t kListedKeysOfNode = 16384;
constexpr size_t kListedKeysMin = 8;

// Returns the sums of the key without what lies outside its entry.
KeySums SumsOfEntry(const Entry& entry) {
  return {.keys = 1,
          .deadlines = entry.has_deadline() ? 1U : 0U,
          .bytes = entry.SizeBytes() + kTableBytesPerKey};
}

int64_t ValueBytesOf(const Entry& entry) {
  return static_cast<int64_t>(entry.OutsideBytes() + entry.ColdBytes());
}

void SubtractSums(KeySums& sums, const KeySums& part) {
  CHECK(sums.keys >= part.keys);  // C1
  sums.keys -= part.keys;
  sums.deadlines -= part.deadlines;
  sums.bytes -= part.bytes;
}

}  // namespace

KeySums SumsOfKey(const Entry& entry) {
  KeySums sums = SumsOfEntry(entry);
  sums.bytes += static_cast<uint64_t>(ValueBytesOf(entry));
  return sums;
}

GroupCounts::GroupCounts(const KeyGroups& groups, const KeyMap& key_map, const EntryTables& tables)
    : groups_(&groups), key_map_(key_map), tables_(tables) {
  Restart();
}

void GroupCounts::Adopt(const KeyGroups& groups) {
  if (!std::exchange(groups_, &groups)->HasPrefixesOf(groups)) Restart();
}

bool GroupCounts::IsCounted(const Entry& entry) const {
  if (!cursor_) return true;
  const Key key = key_map_.MakeKey(entry.key());
  const uint64_t position =
      uint64_t{key.slot.value} << Db::kScanCursorBits | key.hash >> (64 - Db::kScanCursorBits);
  return position < *cursor_;
}

bool GroupCounts::HasDetached() const {
  return tables_.slots() != nullptr && tables_.slots()->has_detached();
}

// ---- changes ----

void GroupCounts::AddEntry(const Entry& entry, const Key& key) {
  if (!IsCounted(entry)) return;
  const uint32_t prefix = groups_->PrefixOf(entry.key());
  rows_[prefix].sums += SumsOfEntry(entry);
  List(prefix, key);
}

void GroupCounts::RemoveEntry(const Entry& entry) {
  if (!IsCounted(entry)) return;
  Row& row = rows_[groups_->PrefixOf(entry.key())];
  SubtractSums(row.sums, SumsOfEntry(entry));
  if (row.sums.keys != 0) return;
  list_bytes_ -= row.candidates.UsedBytes();
  row.candidates = CandidateList();
}

void GroupCounts::ReplaceEntry(const Entry& old, const Entry& entry) {
  if (!IsCounted(entry)) return;
  KeySums& sums = rows_[groups_->PrefixOf(entry.key())].sums;
  sums += SumsOfEntry(entry);
  SubtractSums(sums, SumsOfEntry(old));
}

void GroupCounts::AddValue(const Entry& entry) { AddValueBytes(entry, ValueBytesOf(entry)); }

void GroupCounts::RemoveValue(const Entry& entry) { AddValueBytes(entry, -ValueBytesOf(entry)); }

void GroupCounts::AddValueBytes(const Entry& entry, int64_t bytes) {
  if (bytes == 0 || !IsCounted(entry)) return;
  rows_[groups_->PrefixOf(entry.key())].sums.bytes += static_cast<uint64_t>(bytes);
}

void GroupCounts::OnSlotCleared() {
  if (cursor_) Restart();  // C2
}

void GroupCounts::List(uint32_t prefix, const Key& key) {
  Row& row = rows_[prefix];
  CHECK(row.sums.keys != 0);  // or nothing would free the list
  list_bytes_ -= row.candidates.UsedBytes();
  row.candidates.Add(key, ListedKeysMax());
  list_bytes_ += row.candidates.UsedBytes();
}

size_t GroupCounts::ListedKeysMax() const {
  return std::max(
      {tables_.size() / kKeysPerListed, kListedKeysOfNode / key_map_.shard_count, kListedKeysMin});
}

// ---- counting ----

void GroupCounts::Restart() {
  rows_ = std::vector<Row>(groups_->prefix_count());
  list_bytes_ = 0;
  cursor_ = tables_.size() == 0 && !HasDetached() ? std::nullopt : std::optional<uint64_t>(0);
}

void GroupCounts::CountSome(size_t keys) {
  CHECK(CanCount());
  const uint64_t next = tables_.Scan(cursor_.value_or(0), keys, [this](const Entry& entry) {
    const uint32_t prefix = groups_->PrefixOf(entry.key());
    rows_[prefix].sums += SumsOfKey(entry);
    List(prefix, key_map_.MakeKey(entry.key()));
  });
  cursor_ = next == 0 ? std::nullopt : std::optional(next);
}

// ---- results ----

size_t GroupCounts::CountOf(PrefixSet prefixes, bool volatile_only) const {
  if (prefixes == 0) return 0;
  const size_t all = volatile_only ? tables_.marked_size() : tables_.size();
  size_t wanted = 0;
  size_t others = 0;
  for (uint32_t prefix = 0; prefix < rows_.size(); ++prefix)
    ((prefixes & BitOfIndex(prefix)) != 0 ? wanted : others) += SumsOf(prefix).Count(volatile_only);
  return cursor_ ? all - others : std::min(wanted, all);  // C1, C2
}

void GroupCounts::CheckInvariants() const {
  std::vector<KeySums> found(rows_.size());
  const auto add = [&](const Entry& entry) {
    if (IsCounted(entry)) found[groups_->PrefixOf(entry.key())] += SumsOfKey(entry);
  };
  tables_.ForEach(add);
  if (HasDetached()) tables_.slots()->ForEachDetached(add);
  CHECK(!HasDetached() || cursor_.value_or(0) == 0);  // C2
  uint64_t list_bytes = 0;
  for (uint32_t prefix = 0; prefix < rows_.size(); ++prefix) {
    const Row& row = rows_[prefix];
    CHECK(found[prefix] == row.sums);  // C1
    CHECK(!row.candidates.is_whole() || HasDetached() || row.candidates.size() >= row.sums.keys);
    list_bytes += row.candidates.UsedBytes();
  }
  CHECK(list_bytes == list_bytes_);
}

}  // namespace norn
