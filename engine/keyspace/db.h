#pragma once
// One shard's part of one database: its keys and their lives. Every change of a key goes through here, so that here is
// the one place that knows what a change means: memory accounting, WATCH, the change counter, a running snapshot,
// keyspace events.
//
// Runs under the shard's token; never parks; no locks. An EntryRef dies with the next call that may insert, erase or
// resize (every non-const one) and never survives a park.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "engine/base/ids.h"
#include "engine/base/prng.h"
#include "engine/compression/value_compressor.h"
#include "engine/keyspace/db_contents.h"
#include "engine/keyspace/detached_value.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/entry_tables.h"
#include "engine/keyspace/expiry_forecast.h"
#include "engine/keyspace/key_map.h"

namespace norn {

class Keyspace;

// What a command knows about now; read from the clock once a batch or command and passed down.
struct Moment {
  int64_t now_ms = 0;  // unix
  bool touch = true;   // false: leave LRU/LFU alone (CLIENT NO-TOUCH, OBJECT, DEBUG ...)
  bool count = true;   // false: leave keyspace_hits/misses alone
  // False: a key past its deadline is there until something says that it is not. So does whoever repeats what a primary or
  // a log did: the deletion comes as a command.
  bool expires = true;
  // False: a key past its deadline is not found, but stays until its primary says that it goes: reads on a replica.
  bool deletes_expired = true;
  // import-mode: a key or field that is given a time in the past is stored with it, since its source may still change that.
  bool keeps_past = false;

  // Keys with a deadline up to this are gone.
  int64_t expired_up_to_ms() const { return expires ? now_ms : INT64_MIN; }
  // A command that sets a deadline up to this deletes the key or field instead.
  int64_t deleted_up_to_ms() const { return keeps_past ? INT64_MIN : expired_up_to_ms(); }
};

// A found entry. Falsy when there is none. Two words: pass it by value.
class EntryRef {
 public:
  EntryRef() = default;
  explicit operator bool() const { return entry_ != nullptr; }
  const Entry* operator->() const { return entry_; }
  const Entry& operator*() const { return *entry_; }

 private:
  friend class Db;
  EntryRef(Entry* entry, EntryTables::Position at) : entry_(entry), at_(at) {}

  Entry* entry_ = nullptr;
  EntryTables::Position at_;
};

struct SetStringOptions {
  int64_t deadline_ms = kNoDeadline;
  bool keep_deadline = false;  // keep that of the entry being replaced; deadline_ms is ignored
};

class Db {
 public:
  Db(Keyspace& keyspace, DbIndex index);
  ~Db();

  // ---- lookup ----
  // The live entry. An expired one is deleted on the way (counted in expired_keys), or only
  // hidden, as `moment` says, and not found. Counts a hit or miss and
  // touches the access bits as `moment` says.
  EntryRef Find(const Key& key, const Moment& moment);
  // For a command that goes on to write: as Find, but never counted as hit or miss.
  EntryRef FindForWrite(const Key& key, const Moment& moment);
  // As Find and FindForWrite, for a caller that does not read the value. The entry may be cold.
  // Those two and FindAny read a cold value back (V4 of engine/tier/rules.md).
  EntryRef FindKey(const Key& key, const Moment& moment);
  EntryRef FindKeyForWrite(const Key& key, const Moment& moment);
  // Two-step prefetch of what Find will read; a batch calls each for all its keys before running the first.
  // In slot mode there is a step before them.
  void PrefetchTable(const Key& key) const { contents_.tables.PrefetchTable(key); }
  void PrefetchBucket(const Key& key) const { contents_.tables.PrefetchLine(key); }
  // What Load will read and write, for a key that is new.
  void PrefetchRoom(const Key& key) const { contents_.tables.PrefetchRoom(key); }
  void PrefetchEntry(const Key& key) const { contents_.tables.PrefetchItem(key); }
  // A further step for a key that will be erased: the head of its value, and the counters and lists that its removal reads.
  void PrefetchErase(const Key& key) const;

  // ---- strings ----
  // Stores `value` (as an integer when canonical), replacing whatever was there; resets or keeps the deadline. In place
  // when shape and size class stay.
  void SetString(const Key& key, std::string_view value, const SetStringOptions& options,
                 const Moment& moment);
  // The same, over an entry that the caller has just found (saves the second lookup). `found` may be empty.
  void SetString(const Key& key, EntryRef found, std::string_view value,
                 const SetStringOptions& options, const Moment& moment);
  // The same with a block that holds the value already, which the entry takes. Requires more than kEmbeddedBytesMax bytes.
  void SetBlock(const Key& key, EntryRef found, StringBlock* block, const SetStringOptions& options,
                const Moment& moment);
  // INCR and friends: the value becomes `value`, the deadline stays. Requires found->IsString().
  void SetInteger(const Key& key, EntryRef found, int64_t value);
  // APPEND, SETRANGE, SETBIT: makes the string `size_bytes` long (new bytes zero), in place where there is room, and returns
  // it for writing until the next call. An empty `found` creates the key without deadline.
  std::span<char> ResizeString(const Key& key, EntryRef found, size_t size_bytes,
                               const Moment& moment);
  // Tells, once, whether the last ResizeString has expanded a compressed string.
  bool TakeExpanded() { return std::exchange(has_expanded_, false); }
  // Compresses such a string after its change, even if the policy is off by now. Not a change.
  void CompressAgain(const Key& key);
  // Stores a compressed string plain, as if it had been changed in place, and returns its new ref. Not a change.
  EntryRef Expand(const Key& key, EntryRef found);

  // ---- packed values: small lists, sets, hashes and sorted sets, as bytes like a string's ----
  // What follows up to NoteChanges is not yet a change: one operation may take several of these steps, or end as it began.
  // Stores `bytes` as a value of `type`, replacing whatever was there and its deadline. `found` may be empty; the entry's
  // new ref is returned.
  EntryRef SetPacked(const Key& key, EntryRef found, ValueType type, std::string_view bytes,
                     const Moment& moment);
  // Puts `inserted` bytes, not set, in the place of the `removed` bytes at `at`; returns all bytes for writing until the next
  // call, and the entry's new ref in *found. Requires (*found)->IsPacked(). A hash's earliest field expiry must not change.
  std::span<char> SplicePacked(EntryRef* found, size_t at, size_t removed, size_t inserted);

  // ---- objects: every other value ----
  // Stores `object` as a value of `type`, replacing whatever was there and its deadline. `found` may be empty.
  EntryRef SetObject(const Key& key, EntryRef found, ValueType type, std::unique_ptr<Object> object,
                     const Moment& moment);
  // Changes the object in place: `change` gets it for writing. Accounts for its memory before and after. An object
  // left empty is the caller's to erase. Requires found->encoding() == kObject.
  void ChangeObject(EntryRef found, absl::FunctionRef<void(Object&)> change);
  // As ChangeObject, for a change that may set the labels of a Labelled object.
  void ChangeLabels(EntryRef found, absl::FunctionRef<void(Object&)> change);
  const LabelIndex& label_index() const { return contents_.labels; }
  // The same value as an object; deadline and access bits stay. Requires found->IsPacked().
  EntryRef Unpack(EntryRef found, std::unique_ptr<Object> object);

  // Replaces an object or a packed value by packed bytes, which do not lie in it; deadline and access bits stay.
  EntryRef Pack(const Key& key, EntryRef found, std::string_view bytes);

  // The value of `key` has changed, `changes` times.
  void NoteChanges(const Key& key, size_t changes);
  // The same for what belongs to the value and is no part of it (a stream's groups): WATCH does not see it.
  void NoteUnwatchedChanges(const Key& key, size_t changes);

  // ---- life ----
  // Deletes; false when there was no live entry (an expired one is deleted but answers false).
  bool Erase(const Key& key, const Moment& moment);
  void Erase(const Key& key, EntryRef found);
  // Deletes to make room: counted in evicted_keys, not as a change.
  void Evict(const Key& key, EntryRef found);
  // unix ms; kNoDeadline removes it. A deadline already past deletes nothing: the caller decides.
  void SetDeadline(const Key& key, EntryRef found, int64_t deadline_ms);
  void SetAccess(EntryRef found, uint32_t access);

  // RENAME, MOVE, COPY: the value without its key. Take erases the key; Copy leaves it. Put stores it under `key` with
  // `deadline_ms`, replacing what is there. Take is not counted as a change of its own, Put is.
  DetachedValue Take(const Key& key, EntryRef found);
  DetachedValue Copy(EntryRef found) const { return DetachedValue::CopyOf(*found); }
  void Put(const Key& key, DetachedValue value, int64_t deadline_ms, const Moment& moment);
  // Puts what a snapshot holds into a keyspace that nobody uses yet: not a change, nothing is counted or watched. A key that
  // is there already is replaced, or nothing is done and the answer is false.
  enum class OnDuplicate : uint8_t { kRefuse, kReplace };
  bool Load(const Key& key, DetachedValue value, int64_t deadline_ms, OnDuplicate on_duplicate);
  // Does the same with a view: embedded bytes are copied, and an outside value is the entry's if the answer is true.
  bool Load(const Key& key, const ValueView& value, uint32_t access, int64_t deadline_ms,
            OnDuplicate on_duplicate);

  // Shows a large value to a running snapshot, as a write would. Returns a hold that its change would have to wait for, or null.
  std::shared_ptr<HeldValue> HoldBeforeWrite(const Key& key);

  // ---- cold values (engine/tier/rules.md); none of these calls is a change ----
  // Null: no value becomes cold.
  ColdStore* cold_store() const { return contents_.cold_store; }
  // Replaces the key's value by the address of its record, if the entry is still saved and no copy
  // holds the value. Returns whether it did.
  bool MakeCold(const Key& key, tier::ColdAddress address);
  // Puts `value` back in the place of its address, if the key still has that.
  void Install(const Key& key, tier::ColdAddress address, DetachedValue value);
  // Tells whether the key's value is the record at `address`.
  bool Refers(const Key& key, tier::ColdAddress address) const;
  // Gives the key the address of its record's copy, if it still refers to `from`.
  void Relocate(const Key& key, tier::ColdAddress from, tier::ColdAddress to);

  // ---- WATCH ----
  // Begins to watch `key`; the version to compare at EXEC. A key that has expired already is deleted first, so that its
  // deletion is not taken for a change.
  uint64_t Watch(const Key& key, const Moment& moment);
  // EXEC's question: the watched key has changed since it had `version`, or has expired meanwhile.
  bool ChangedSince(const Key& key, uint64_t version, const Moment& moment) const;
  void Unwatch(const Key& key);

  // ---- the whole ----
  size_t Size() const { return contents_.tables.size(); }
  size_t DeadlineCount() const { return contents_.tables.marked_size(); }  // keys with a deadline
  // Deletes everything. kNow frees before it returns; kLater (and kNow while a snapshot still needs the entries) hands the
  // memory to Keyspace::ReclaimSome.
  enum class Free { kNow, kLater };
  void Clear(Free when);
  // Tells whether the database holds nothing: no key, no memory and no part of a snapshot.
  bool IsBlank() const;
  // Any live entry, all equally likely; empty when none. Deletes the expired ones that it meets.
  EntryRef Random(Prng& prng, const Moment& moment);
  // Any entry for eviction to look at, expired or not; only those with a deadline if `volatile_only`. Touches nothing.
  EntryRef Sample(Prng& prng, bool volatile_only) const;
  // Visits `count` such entries on average, or all if there are no more, each with the same chance. Reads no entry, so that visit can
  // prefetch them. visit must not change the database.
  template <typename Visit>
  void SampleMany(Prng& prng, bool volatile_only, size_t count, Visit&& visit) const {
    contents_.tables.Sample(prng, volatile_only, count, [&](const Entry& entry) { visit(entry); });
  }
  // The entry, expired or not; nothing is counted, touched or deleted.
  EntryRef FindAny(const Key& key) const;
  // As FindAny, but the entry may be cold, as may those of Random, Sample and the walks below.
  EntryRef Peek(const Key& key) const;
  // As Peek, for any key with this slot and hash.
  EntryRef FindByHash(SlotId slot, uint64_t hash) const;
  // Calls visit(entry) for at least `count` entries, or all that are left, beginning at `cursor` (0: the start), and returns
  // the cursor to go on from, 0 at the end. Every entry present from the first to the last call is visited exactly once,
  // whatever happens between (I4 of hash_table.h). Cursors use the low kScanCursorBits bits; in slot mode those above them
  // are a slot (of this shard, or no entry is visited). Expired entries are visited: the caller skips them. visit must
  // not change the table.
  static constexpr int kScanCursorBits = 48;
  template <typename Visit>
  uint64_t Scan(uint64_t cursor, size_t count, Visit&& visit) const {
    return contents_.tables.Scan(cursor, count, [&](const Entry& entry) { visit(entry); });
  }
  template <typename Visit>
  void ForEach(Visit&& visit) const {
    contents_.tables.ForEach([&](const Entry& entry) { visit(entry); });
  }
  // As ForEach, for a visitor that needs the values. Cold ones are read while the thread waits, and stay cold.
  void ForEachValue(ValueVisitor::Visit visit) const {
    ValueVisitor values(cold_store(), visit);
    ForEach(values);
    values.Finish();
  }

  // Deletes expired keys, going round the table, for up to `buckets` buckets or to the end of the round; returns the count
  // deleted. Parts of the table without deadlines cost next to nothing.
  size_t ExpireSome(size_t buckets, int64_t now_ms);
  // Returns the unix time from which it is worth looking for expired keys or fields; INT64_MAX: never, unless the database changes.
  int64_t NextExpiryMs() const;
  // Mean remaining life in ms of what ExpireSome met lately; INFO's avg_ttl.
  int64_t AverageTtlMs() const { return expiry_.average_ttl_ms(); }
  // Hashes with field TTLs. Those of a cleared slot count until they are freed.
  size_t TimedObjectCount() const { return contents_.field_expiry.size(); }
  const FieldExpiryIndex& field_expiry() const { return contents_.field_expiry; }
  // Returns the hash of an item of that index, expired or not; empty if its slot was cleared.
  EntryRef FindTimed(const FieldExpiryIndex::Item& item) const;
  // The item that active expiry handled last.
  std::optional<FieldExpiryIndex::Item>& field_expiry_cursor() { return field_expiry_cursor_; }
  // About so many keys will be loaded.
  void Reserve(size_t keys) { contents_.tables.Reserve(keys); }
  // Shrinks what stands too empty, bounded work; cron calls it.
  void CompactSome(size_t segments);
  bool compacting() const { return contents_.tables.compacting(); }

  // ---- one slot; requires slot mode (KeyspaceOptions::slots) ----
  // A slot of another shard has no keys here. Expired keys count, and are visited, as long as they are there.
  size_t CountInSlot(SlotId slot) const;
  size_t DeadlinesInSlot(SlotId slot) const;
  // Calls visit(entry) for the slot's keys, or for any `count_max` of them when there are more. visit must not change the
  // database.
  void VisitSlot(SlotId slot, size_t count_max, absl::FunctionRef<void(const Entry&)> visit) const;
  // Deletes all keys of the slot; returns how many. Each counts as a change, watched ones have changed; nothing goes to
  // Keyspace::deletions(): whoever has replicas or a log tells them about the slot, or the keys first. The memory goes
  // as Clear's does; kLater returns in constant time, however many keys there are.
  size_t ClearSlot(SlotId slot, Free when);
  // Frees about `effort` entries of slots cleared; true when nothing is left that may be freed now.
  bool ReclaimSome(size_t effort);

  // ---- key groups (db_groups.cc); any set but kAllGroups requires that the keyspace has groups ----
  // Returns the number of keys, or of keys with a TTL, in these groups. While keys are being counted
  // again, that is an upper bound.
  size_t CountInGroups(GroupSet groups, bool volatile_only) const {
    if (groups != kAllGroups) return CountInSomeGroups(groups, volatile_only);
    return volatile_only ? DeadlineCount() : Size();
  }
  // As SampleMany, for the keys of these groups (group_sampler.h). Returns how many entries it has
  // read.
  template <typename Visit>
  size_t SampleGroups(Prng& prng, GroupSet groups, bool volatile_only, size_t count,
                      const Visit& visit) {
    if (groups != kAllGroups) return SampleSomeGroups(prng, groups, volatile_only, count, visit);
    size_t read = 0;
    SampleMany(prng, volatile_only, count, [&](const Entry& entry) {
      ++read;
      visit(entry);
    });
    return read;
  }

  // ---- accounting ----
  uint64_t UsedBytes() const { return contents_.UsedBytes(); }  // entries, outside values, table
  uint64_t OverheadBytes() const { return contents_.tables.UsedBytes(); }    // the tables' part
  HashTableStats TableStats() const { return contents_.tables.GetStats(); }  // DEBUG HTSTATS
  // Of values of types that name themselves, for INFO.
  const SumsByType& NamedSums() const { return contents_.named_sums; }
  // What this key costs: its entry, its outside value and its share of the table.
  size_t UsedBytesOf(const Entry& entry) const;
  // The same without compression, for MEMORY USAGE: a compressed size tells something about other users' values.
  size_t PlainBytesOf(const Entry& entry) const;
  const CompressedSums& compressed() const { return contents_.compressed; }
  ColdSums cold() const {
    ColdSums sums = contents_.cold;
    sums.movable += contents_.pool.movable();
    return sums;
  }

  DbIndex index() const { return index_; }

  void CheckInvariants() const;  // for tests; walks everything

 private:
  friend class Defragmenter;
  friend class Keyspace;

  // Makes the counts follow the keyspace's groups.
  void AdoptGroups();
  // These three require that the keyspace has groups.
  GroupCounters& CountersOf(const Key& key);
  size_t CountInSomeGroups(GroupSet groups, bool volatile_only) const;
  size_t SampleSomeGroups(Prng& prng, GroupSet groups, bool volatile_only, size_t count,
                          absl::FunctionRef<void(const Entry&)> visit);
  ExpiryForecast::Version ExpiryVersion() const;
  EntryRef Lookup(const Key& key, const Moment& moment);
  // Notes that a command needs the value of `found`, which may be empty, and reads it if it is cold.
  EntryRef Use(EntryRef found) {
    return found && __builtin_expect(found->IsIdle(), 0) ? UseIdle(found) : found;
  }
  EntryRef UseIdle(EntryRef found);
  EntryRef Return(EntryRef cold, DetachedValue value);
  // Gives an entry the same value in another encoding.
  EntryRef ChangeForm(EntryRef found, ValueView view);
  void Touch(Entry* entry, int64_t now_ms);
  void NoteChange(const Key& key) { NoteChanges(key, 1); }
  // Call before an entry comes, changes or goes. BeforeWrite does, for what changes in place.
  void TellReads(std::string_view key, const Entry* before);
  void BeforeWrite(const Entry& entry, EntryTables::Position at);
  // Call before an object changes in place or leaves the shard.
  void BeforeObjectWrite(EntryRef found);
  // Takes the entry out of the table and frees it; a big object goes to the reclaimer.
  enum class Table { kMayShrink, kKeepSize };
  void Remove(EntryRef ref, Table table);
  void DeleteExpired(EntryRef ref, Table table);
  // Updates the index of field TTLs for a value whose earliest expiry changes. kNoDeadline: none.
  void Reindex(std::string_view key, int64_t before_ms, int64_t after_ms) {
    if (before_ms != after_ms) ReindexChanged(key, before_ms, after_ms);
  }
  void ReindexChanged(std::string_view key, int64_t before_ms, int64_t after_ms);

  // Put `value` under `key` in place of `found` or as new, taking what it points to.
  void Store(const Key& key, EntryRef found, const ValueView& value, int64_t deadline_ms,
             uint32_t access);
  // As Store, but compresses a string where the policy says so.
  void StoreOrCompress(const Key& key, EntryRef found, const ValueView& value, int64_t deadline_ms,
                       uint32_t access);
  // Returns false, and stores nothing, if the value is to stay plain.
  bool StoreCompressed(const Key& key, EntryRef found, std::string_view value, int64_t deadline_ms,
                       uint32_t access, const compression::CompressionPolicy& policy);
  // A new entry in the place of the old one, whose own memory goes; outside values are the caller's.
  Entry* Rebuild(EntryRef found, const ValueView& value, int64_t deadline_ms);
  // Frees the outside value, if any, and accounts for it. The entry still shows it: overwrite or free that next.
  void DropOutside(Entry* entry);
  // The same when it is accounted for.
  void FreeOutside(Entry* entry);
  bool OverwriteBlock(EntryRef found, std::string_view value, int64_t deadline_ms);
  std::span<char> ResizeBlock(EntryRef found, size_t size_bytes);
  std::span<char> ResizeEmbedded(EntryRef found, size_t size_bytes);

  Keyspace* keyspace_;
  DbIndex index_;
  bool has_expanded_ = false;
  DbContents contents_;
  MarkedWalk expire_walk_;
  std::optional<FieldExpiryIndex::Item> field_expiry_cursor_;
  ExpiryForecast expiry_;
};

}  // namespace norn
