#include "engine/keyspace/keyspace.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"

namespace norn {

Keyspace::Keyspace(const KeyspaceOptions& options)
    : key_map_{options.hash_seed, options.shard_count, options.slots},
      slot_share_(options.slots ? std::optional(SlotShare{options.shard_index, options.shard_count})
                                : std::nullopt),
      prng_(options.prng_seed),
      shard_index_(options.shard_index),
      tracking_(options.hash_seed),
      dbs_(options.databases),
      cold_store_(options.cold_store) {
  waits_.MoveFlagTo(has_ready_waiters_);
  tracking_.MoveFlagTo(has_tracked_changes_);
}

Keyspace::~Keyspace() = default;

Db& Keyspace::MakeDb(DbIndex index) {
  dbs_[index.value] = std::make_unique<Db>(*this, index);
  first_db_ = dbs_[0].get();
  databases_used_ = std::max(databases_used_, index.value + 1);
  return *dbs_[index.value];
}

Db* Keyspace::FindDb(DbIndex index) {
  if (index.value == 0) return first_db_;
  CHECK(index.value < dbs_.size());
  return dbs_[index.value].get();
}

const Db* Keyspace::FindDb(DbIndex index) const {
  CHECK(index.value < dbs_.size());
  return dbs_[index.value].get();
}

void Keyspace::SwapDb(DbIndex a, DbIndex b, const Moment& moment) {
  if (a == b) return;
  ++stats_->changes;
  tracking_.ChangedAll();
  NoteDbChange(a);
  NoteDbChange(b);
  const auto is_blank = [this](DbIndex index) {
    const Db* const db = FindDb(index);
    return db == nullptr || db->IsBlank();
  };
  // The counts come first, because IsBlank reads many cache lines of an empty database.
  const auto has_keys = [this](DbIndex index) {
    const Db* const db = FindDb(index);
    return db != nullptr && db->Size() > 0;
  };
  if (!has_keys(a) && !has_keys(b) && is_blank(a) && is_blank(b)) return;
  const auto exists = [&](DbIndex index, std::string_view key) {
    return static_cast<bool>(db(index).Lookup(MakeKey(key), moment));
  };
  // Expired watched keys go first, in both: an expired key for an absent one is no change.
  const auto changed = [&](std::string_view key) {
    const bool in_a = exists(a, key);
    const bool in_b = exists(b, key);
    return in_a || in_b;
  };
  watch_.BumpIf(a, changed);
  watch_.BumpIf(b, changed);
  waits_.TouchAll(a);
  waits_.TouchAll(b);
  open_reads_.BeforeAll();
  BeforeKeyCountChange();
  ++dataset_version_;
  late_values_.Forget();
  std::swap(db(a).index_, db(b).index_);
  std::swap(dbs_[a.value], dbs_[b.value]);
  first_db_ = dbs_[0].get();
}

size_t Keyspace::Flush(Db::Free when) {
  const size_t keys = KeyCount();
  if (when == Db::Free::kNow) evicted_keys_.Clear();  // else ReclaimSome does
  for (const auto& db : UsedDbs()) {
    if (db != nullptr) db->Clear(when);
  }
  return keys;
}

void Keyspace::Adopt(Keyspace& staged) {
  CHECK(staged.hash_seed() == hash_seed() && staged.dbs_.size() >= dbs_.size());
  CHECK(staged.slot_share_ == slot_share_);
  CHECK(!staged.snapshot_running());
  CHECK(staged.cold_store_ == cold_store_);
  ++dataset_version_;
  late_values_.Forget();
  const uint64_t changes = stats_->changes;
  Flush(Db::Free::kLater);  // which tells the listener of the databases that are there
  stats_->changes = changes;
  BeforeKeyCountChange();
  tracking_.ChangedAll();
  for (uint32_t i = 0; i < dbs_.size(); ++i) {
    watch_.BumpIf(DbIndex{i}, [](std::string_view) { return true; });
    waits_.TouchAll(DbIndex{i});
    if (dbs_[i] == nullptr && staged.dbs_[i] != nullptr) NoteDbChange(DbIndex{i});
    if (staged.dbs_[i] == nullptr) continue;
    dbs_[i] = std::move(staged.dbs_[i]);
    first_db_ = dbs_[0].get();
    staged.first_db_ = staged.dbs_[0].get();
    dbs_[i]->keyspace_ = this;
    dbs_[i]->AdoptGroups();
    dbs_[i]->expiry_.DiscardPass();
    databases_used_ = std::max(databases_used_, i + 1);
  }
}

void Keyspace::set_hidden_slots(std::vector<bool> by_slot) {
  if (by_slot != hidden_slots_) open_reads_.BeforeAll();
  BeforeKeyCountChange();
  hidden_slots_ = std::move(by_slot);
  for (const auto& db : UsedDbs()) {
    if (db != nullptr) db->expiry_.DiscardPass();  // it has not met the keys that were hidden
  }
}

uint32_t Keyspace::RecallUses(DbIndex db, const Key& key, uint32_t access) {
  const std::optional<uint32_t> uses = evicted_keys_.Recall(db, key.hash);
  return uses ? WithUses(access, std::max({*uses, UsesOf(access), 1u})) : access;
}

size_t Keyspace::RememberedFor() const { return access_policy_.adaptive ? KeyCount() : 0; }

uint64_t Keyspace::UsedBytes() const {
  uint64_t bytes = reclaimer_.UsedBytes() + evicted_keys_.UsedBytes() + tracking_.UsedBytes();
  // The fixed memory of one database belongs to the program's overhead.
  uint64_t fixed_bytes = 0;
  for (const auto& db : UsedDbs()) {
    const uint64_t used_bytes = db == nullptr ? 0 : db->UsedBytes();
    if (used_bytes != 0) bytes += used_bytes + std::exchange(fixed_bytes, DbContents::kFixedBytes);
  }
  return bytes;
}

CompressedSums Keyspace::Compressed() const {
  CompressedSums sums;
  for (const auto& db : UsedDbs()) {
    if (db != nullptr) sums += db->compressed();
  }
  return sums;
}

ColdSums Keyspace::Cold() const {
  ColdSums sums;
  for (const auto& db : UsedDbs()) {
    if (db != nullptr) sums += db->cold();
  }
  return sums;
}

size_t Keyspace::KeyCount() const {
  size_t count = 0;
  for (const auto& db : UsedDbs()) count += db == nullptr ? 0 : db->Size();
  return count;
}

bool Keyspace::IsBlank() const {
  return KeyCount() == 0 &&
         std::ranges::all_of(UsedDbs(),
                             [](const auto& db) { return db == nullptr || db->IsBlank(); }) &&
         reclaimer_.empty() && evicted_keys_.UsedBytes() == 0 && tracking_.keys() == 0;
}

bool Keyspace::HasDeleted() const {
  if (!reclaimer_.empty() || evicted_keys_.Exceeds(RememberedFor())) return true;
  return std::ranges::any_of(UsedDbs(), [](const auto& db) {
    const SlotTables* slots = db == nullptr ? nullptr : db->contents_.tables.slots();
    return slots != nullptr && slots->has_detached();
  });
}

int64_t Keyspace::NextExpiryMs() const {
  int64_t next_ms = INT64_MAX;
  for (const auto& db : UsedDbs()) {
    if (db != nullptr) next_ms = std::min(next_ms, db->NextExpiryMs());
  }
  return next_ms;
}

bool Keyspace::ReclaimSome(size_t effort) {
  if (!evicted_keys_.Trim(RememberedFor(), effort)) return false;
  for (const auto& db : UsedDbs()) {
    if (db != nullptr && !db->ReclaimSome(effort)) return false;
  }
  return reclaimer_.ReclaimSome(effort);
}

void Keyspace::BeginSnapshot(SnapshotVisit visit) {
  CHECK(snapshot_visit_ == nullptr);
  snapshot_visit_ = std::make_unique<SnapshotVisit>(std::move(visit));
  for (auto& db : dbs_) {
    if (db == nullptr) continue;
    db->contents_.tables.BeginSnapshot([shared = snapshot_visit_.get(), index = db->index()](
                                           const Entry& entry) { (*shared)(index, entry); });
  }
}

bool Keyspace::SaveSome(size_t lines) {
  CHECK(snapshot_visit_ != nullptr);
  if (!reclaimer_.SaveSome(lines)) return false;
  for (auto& db : dbs_) {
    if (db == nullptr || !db->contents_.tables.snapshot_running()) continue;
    if (!db->contents_.tables.SaveSome(lines)) return false;
    db->contents_.tables.EndSnapshot();  // a complete part needs no more branches
  }
  return true;
}

void Keyspace::EndSnapshot() {
  reclaimer_.EndSnapshot();
  for (auto& db : dbs_) {
    if (db != nullptr) db->contents_.tables.EndSnapshot();
  }
  snapshot_visit_.reset();
}

size_t Keyspace::CountShown(DbIndex index) const {
  const Db* db = FindDb(index);
  if (db == nullptr) return 0;
  return db->Size() - HiddenSum([db](SlotId slot) { return db->CountInSlot(slot); });
}

size_t Keyspace::CountShownDeadlines(DbIndex index) const {
  const Db* db = FindDb(index);
  if (db == nullptr) return 0;
  return db->DeadlineCount() - HiddenSum([db](SlotId slot) { return db->DeadlinesInSlot(slot); });
}

size_t Keyspace::HiddenSum(absl::FunctionRef<size_t(SlotId)> count) const {
  if (!hides_some() || !slot_share_) return 0;
  size_t sum = 0;
  for (size_t place = 0; place < slot_share_->Places(); ++place) {
    const SlotId slot = slot_share_->SlotAt(place);
    if (hidden_slots_[slot.value]) sum += count(slot);
  }
  return sum;
}

}  // namespace norn
