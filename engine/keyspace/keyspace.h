#pragma once
// One shard's keys: its part of every database, what was deleted but not freed, WATCH, statistics, snapshots.
//
// Runs under the shard's token; never parks; no locks.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/ids.h"
#include "engine/base/key_slot.h"
#include "engine/base/prng.h"
#include "engine/compression/value_compressor.h"
#include "engine/keyspace/access.h"
#include "engine/keyspace/adaptive.h"
#include "engine/keyspace/change_listener.h"
#include "engine/keyspace/db.h"
#include "engine/keyspace/effect_log.h"
#include "engine/keyspace/held_values.h"
#include "engine/keyspace/key_events.h"
#include "engine/keyspace/key_groups.h"
#include "engine/keyspace/key_waits.h"
#include "engine/keyspace/late_values.h"
#include "engine/keyspace/open_reads.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/keyspace/string_lender.h"
#include "engine/keyspace/tracking.h"
#include "engine/keyspace/watch.h"
#include "engine/structs/prefetch.h"

namespace norn {

struct KeyspaceOptions {
  uint64_t hash_seed = 0;  // the node's, the same for every shard
  uint64_t prng_seed = 0;  // for LFU's counter
  uint32_t databases = 16;
  // Cluster mode: keys are kept by slot, those with slot % shard_count == shard_index.
  bool slots = false;
  uint32_t shard_index = 0;
  uint32_t shard_count = 1;
  ColdStore* cold_store = nullptr;  // outlives the keyspace; null: no value becomes cold
};

// Counters of INFO.
struct KeyspaceStats {
  uint64_t expired_keys = 0;
  uint64_t expired_fields = 0;  // of hashes
  uint64_t evicted_keys = 0;
  double expired_stale_percent = 0;  // of the keys with a deadline that ExpireSome met, smoothed
  // Every command writes one of these; they stand last, to share a cache line with what follows (engine/exec/partition/partition.h).
  uint64_t hits = 0;
  uint64_t misses = 0;
  uint64_t changes = 0;  // since the last save: rdb_changes_since_last_save
};

class Keyspace {
 public:
  explicit Keyspace(const KeyspaceOptions& options);
  ~Keyspace();
  Keyspace(const Keyspace&) = delete;
  Keyspace& operator=(const Keyspace&) = delete;

  Key MakeKey(std::string_view bytes) const { return key_map_.MakeKey(bytes); }
  const KeyMap& key_map() const { return key_map_; }
  uint64_t hash_seed() const { return key_map_.hash_seed; }
  bool slots() const { return key_map_.slots; }
  uint32_t shard_count() const { return key_map_.shard_count; }  // of its node
  // Absent without slots.
  const std::optional<SlotShare>& slot_share() const { return slot_share_; }

  // ---- databases ----
  uint32_t database_count() const { return static_cast<uint32_t>(dbs_.size()); }
  // No database from this index on was ever used.
  uint32_t databases_used() const { return databases_used_; }
  // The database, made on first use. Requires index < database_count().
  Db& db(DbIndex index) {
    if (__builtin_expect(index.value == 0 && first_db_ != nullptr, 1)) return *first_db_;
    CHECK(index.value < dbs_.size());
    Db* db = dbs_[index.value].get();
    return __builtin_expect(db != nullptr, 1) ? *db : MakeDb(index);
  }
  // Null when it was never used.
  Db* FindDb(DbIndex index);
  const Db* FindDb(DbIndex index) const;
  // SWAPDB. Watched keys that exist in either change.
  void SwapDb(DbIndex a, DbIndex b, const Moment& moment);
  // FLUSHALL; returns the count of keys deleted.
  size_t Flush(Db::Free when);
  // Everything that was here goes (freed later), and all that `staged` holds takes its place; every watched key has changed.
  // `staged` is left empty. Requires: the same hash seed and slots, no key in a database that this has not, no snapshot of `staged`. Not a change.
  void Adopt(Keyspace& staged);

  // ---- keys of slots that are on their way here and are not this node's yet: not listed, counted, drawn, expired, evicted ----
  // By slot; empty: none.
  void set_hidden_slots(std::vector<bool> by_slot);
  bool hides_some() const { return !hidden_slots_.empty(); }
  bool HidesSlot(SlotId slot) const { return hides_some() && hidden_slots_[slot.value]; }
  bool Hides(std::string_view key) const {
    return hides_some() && hidden_slots_[KeySlot(key).value];
  }
  // Keys of the database without those; 0 where it was never used.
  size_t CountShown(DbIndex index) const;
  // Those of them that have a deadline.
  size_t CountShownDeadlines(DbIndex index) const;

  // ---- slots of which MIGRATE left a key here that its target may have too ----
  void NoteDuplicateIn(SlotId slot) { duplicated_slots_.insert(slot); }
  bool MayHaveDuplicateIn(SlotId slot) const { return duplicated_slots_.contains(slot); }

  // Lends strings to replies; null: they are copied.
  StringLender* lender() const { return lender_; }
  void set_lender(StringLender* lender) { lender_ = lender; }

  // ---- what the parts share ----
  KeyspaceStats& stats() { return *stats_; }
  const KeyspaceStats& stats() const { return *stats_; }
  // Keeps them in `place` from now on, which outlives the keyspace.
  void MoveStatsTo(KeyspaceStats& place) {
    place = *stats_;
    stats_ = &place;
  }
  WatchTable& watch() { return watch_; }
  KeyWaits& waits() { return waits_; }
  const KeyWaits& waits() const { return waits_; }
  TrackingTable& tracking() { return tracking_; }
  // Calls TrackingTable::Remember. The first tracked key ends IsBlank, so the listener of the key count is told.
  void TrackRead(std::string_view key, TrackingTable::Reader reader, size_t keys_max) {
    if (tracking_.keys() == 0) BeforeKeyCountChange();
    tracking_.Remember(key, reader, keys_max);
  }
  // These two equal waits().has_ready() and tracking().has_changes(), and read only the keyspace's first cache line.
  bool has_ready_waiters() const { return has_ready_waiters_; }
  bool has_tracked_changes() const { return has_tracked_changes_; }
  OpenReads& open_reads() { return open_reads_; }
  HeldValues& held() { return held_; }
  // Whether a value is held, or a write would make it so.
  bool MayHoldValues() const { return snapshot_running() || !held_.empty(); }
  // Null, as it is unless somebody follows every change: then a change costs no more than this look.
  ChangeListener* change_listener() const { return change_listener_; }
  void set_change_listener(ChangeListener* listener) { change_listener_ = listener; }
  // For whoever watches the key, waits for it, caches it or follows all keys.
  void NoteKeyChange(DbIndex db, std::string_view key) {
    watch_.Bump(db, key);
    tracking_.Changed(key);
    waits_.Touch(db, key);
    if (__builtin_expect(change_listener_ != nullptr, 0)) change_listener_->KeyChanged(db, key);
  }
  // Prefetches the tables that a change of a key must ask: the members from watch_ to held_.
  void PrefetchObservers() const {
    constexpr size_t kCacheLineBytes = 64;
    const auto* const end = reinterpret_cast<const char*>(&held_ + 1);
    for (auto* at = reinterpret_cast<const char*>(&watch_); at < end; at += kCacheLineBytes)
      Prefetch(at);
  }
  void NoteDbChange(DbIndex db) {
    if (change_listener_ != nullptr) change_listener_->DbChanged(db);
  }
  // `listener` is told once, before CountShown next changes for any database.
  void ListenToKeyCount(KeyCountListener* listener) { count_listener_ = listener; }
  void BeforeKeyCountChange() {
    if (__builtin_expect(count_listener_ == nullptr, 1)) return;
    std::exchange(count_listener_, nullptr)->BeforeKeyCountChange(shard_index_);
  }
  Reclaimer& reclaimer() { return reclaimer_; }
  const AccessPolicy& access_policy() const { return access_policy_; }
  void set_access_policy(const AccessPolicy& policy) { access_policy_ = policy; }
  // Applies to the strings that are stored from now on.
  const compression::CompressionPolicy& compression() const { return compression_; }
  void set_compression(const compression::CompressionPolicy& policy) { compression_ = policy; }
  // Empty unless the policy is adaptive.
  EvictedKeys& evicted_keys() { return evicted_keys_; }
  // The access bits of a key that is new and would get `access`: one that was evicted lately keeps its uses.
  uint32_t AccessOfNewKey(DbIndex db, const Key& key, uint32_t access) {
    return __builtin_expect(access_policy_.adaptive, 0) ? RecallUses(db, key, access) : access;
  }

  // ---- what nobody asked for: keys deleted because they expired or to make room ----
  // Whether they are recorded as commands, for whoever repeats them.
  void set_records_deletions(bool on) {
    records_deletions_ = on;
    if (!on) deletions_.Clear();
  }
  EffectLog& deletions() { return deletions_; }
  // By which command whoever repeats them deletes what expired, and what was evicted here.
  struct DeletionWords {
    std::string_view expired = "DEL";
    std::string_view evicted = "DEL";
    bool operator==(const DeletionWords&) const = default;
  };
  const DeletionWords& deletion_words() const { return deletion_words_; }
  void set_deletion_words(const DeletionWords& words) { deletion_words_ = words; }
  void RecordDeletion(DbIndex db, std::string_view word, std::string_view key) {
    tracking_.WentUnasked(key);
    if (records_deletions_) deletions_.Add(db, {word, key});
  }
  // The same of what is no deletion of a key: fields that have expired.
  void RecordRemoval(DbIndex db, std::span<const std::string_view> words) {
    if (records_deletions_) deletions_.Add(db, words);
  }
  // What the keys' own life brings (new, expired, evicted, keymiss); commands tell the rest.
  KeyEvents& events() { return events_; }
  Prng& prng() { return prng_; }

  // ---- cold values (engine/tier/rules.md) ----
  ColdStore* cold_store() const { return cold_store_; }
  LateValues& late_values() { return late_values_; }
  // Call when a command is done with the values that it has looked up.
  void SettleLateValues() { late_values_.Settle(*this); }
  // Changes whenever a database gets the entries of another one.
  uint64_t dataset_version() const { return dataset_version_; }

  // ---- key groups (db_groups.cc) ----
  // Null: key-groups is empty.
  const KeyGroups* groups() const { return groups_.get(); }
  // Groups that keep their name keep their counters. New prefixes start a recount.
  void set_groups(std::shared_ptr<const KeyGroups> groups);
  // Both are by group.
  std::span<GroupCounters> group_counters() { return group_counters_; }
  std::span<const GroupCounters> group_counters() const { return group_counters_; }
  // Returns the keys that are counted so far, by group. Requires groups().
  std::array<KeySums, KeyGroups::kSizeMax> SumGroups() const;
  bool IsRecounting() const;
  // Counts about `keys` keys; true when nothing is left that can be counted now. Requires groups().
  bool RecountSome(size_t keys);

  // ---- memory ----
  uint64_t UsedBytes() const;  // keys, values, tables, tracked keys, and what awaits ReclaimSome
  CompressedSums Compressed() const;  // of all databases
  ColdSums Cold() const;              // of all databases
  size_t KeyCount() const;
  // Tells whether a flush or SWAPDB would find nothing here: no key, no memory of one, and no tracked key.
  bool IsBlank() const;
  // Frees about `effort` allocations of what was deleted lazily; true when nothing is left that may be freed now.
  bool ReclaimSome(size_t effort);
  // False: ReclaimSome has nothing to do.
  bool HasDeleted() const;
  // The earliest Db::NextExpiryMs of its databases.
  int64_t NextExpiryMs() const;

  // ---- snapshot: one at a time ----
  // A consistent cut of all databases at this instant: every entry as it now is comes to visit(db, entry) exactly once,
  // from SaveSome or from inside whatever call is about to change it. visit must not touch the keyspace.
  using SnapshotVisit = std::function<void(DbIndex db, const Entry& entry)>;
  void BeginSnapshot(SnapshotVisit visit);
  // Visits the entries of about `lines` more table lines (up to 7 entries each); true when all were visited.
  bool SaveSome(size_t lines);
  // Complete or not: no more visits.
  void EndSnapshot();
  bool snapshot_running() const { return snapshot_visit_ != nullptr; }

 private:
  Db& MakeDb(DbIndex index);
  size_t RememberedFor() const;  // the keys that evicted_keys_ is sized for
  uint32_t RecallUses(DbIndex db, const Key& key, uint32_t access);
  std::span<const std::unique_ptr<Db>> UsedDbs() const { return {dbs_.data(), databases_used_}; }
  size_t HiddenSum(absl::FunctionRef<size_t(SlotId)> count) const;

  // The first cache line has all that a read needs of the keyspace. It seldom changes, so every core keeps a copy.
  alignas(64) const KeyMap key_map_;
  Db* first_db_ = nullptr;  // dbs_[0], or null
  KeyspaceStats* stats_ = &own_stats_;
  KeyCountListener* count_listener_ = nullptr;
  AccessPolicy access_policy_;
  uint32_t databases_used_ = 0;
  bool has_ready_waiters_ = false;
  bool has_tracked_changes_ = false;

  const std::optional<SlotShare> slot_share_;
  Prng prng_;
  const uint32_t shard_index_;
  compression::CompressionPolicy compression_;
  WatchTable watch_;
  KeyWaits waits_;
  TrackingTable tracking_;
  OpenReads open_reads_;
  ChangeListener* change_listener_ = nullptr;
  HeldValues held_{reclaimer_};  // outlives what reclaimer_ frees
  Reclaimer reclaimer_;
  EffectLog deletions_;
  bool records_deletions_ = false;
  DeletionWords deletion_words_;
  KeyEvents events_;
  StringLender* lender_ = nullptr;
  std::vector<bool> hidden_slots_;
  std::set<SlotId> duplicated_slots_;
  std::unique_ptr<SnapshotVisit> snapshot_visit_;
  std::shared_ptr<const KeyGroups> groups_;
  std::vector<GroupCounters> group_counters_;
  std::vector<std::unique_ptr<Db>> dbs_;
  EvictedKeys evicted_keys_;
  ColdStore* const cold_store_;
  LateValues late_values_;
  uint64_t dataset_version_ = 0;
  KeyspaceStats own_stats_;
};

}  // namespace norn
