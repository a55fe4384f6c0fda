#pragma once
// What a database holds, apart from its number: entries, their memory, their tables. SWAPDB swaps it, FLUSHALL throws it away.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/compression/dictionary_refs.h"
#include "engine/keyspace/cold_values.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/entry_builder.h"
#include "engine/keyspace/entry_pool.h"
#include "engine/keyspace/entry_tables.h"
#include "engine/keyspace/field_expiry_index.h"
#include "engine/keyspace/group_counts.h"
#include "engine/keyspace/held_values.h"
#include "engine/keyspace/label_index.h"
#include "engine/keyspace/object_sums.h"
#include "engine/structs/timed_listpack.h"

namespace norn {

static_assert(TimedListpack::kNoExpiry == kNoDeadline);

// Returns the time under which the entry belongs in the index of field TTLs, or kNoDeadline.
inline int64_t FieldExpiryOf(const Entry& entry) {
  if (entry.type() != ValueType::kHash || entry.IsCold()) return kNoDeadline;
  return entry.IsPacked() ? TimedListpack(entry.packed()).earliest_ms()
                          : entry.object()->FieldExpiryMs();
}

// The compressed strings, and their memory without the keys.
struct CompressedSums {
  void Add(const Entry& entry);
  void Remove(const Entry& entry);
  CompressedSums& operator+=(const CompressedSums& other) {
    values += other.values;
    plain_bytes += other.plain_bytes;
    stored_bytes += other.stored_bytes;
    return *this;
  }
  bool operator==(const CompressedSums&) const = default;
  uint64_t SavedBytes() const {
    return plain_bytes > stored_bytes ? plain_bytes - stored_bytes : 0;
  }

  uint64_t values = 0;
  uint64_t plain_bytes = 0;  // that they would take without compression
  uint64_t stored_bytes = 0;
};

// The part of a dataset that is in the file, or may go there.
struct ColdSums {
  ColdSums& operator+=(const ColdSums& other) {
    cold_bytes += other.cold_bytes;
    movable += other.movable;
    return *this;
  }
  bool operator==(const ColdSums&) const = default;

  uint64_t cold_bytes = 0;  // of records
  MovableSums movable;
};

struct DbContents {
  // The memory that UsedBytes omits for a database with keys: this object, and its pool's first page.
  static constexpr uint64_t kFixedBytes = uint64_t{7} * 1024;

  DbContents(uint64_t hash_seed, const std::optional<SlotShare>& share)
      : tables(hash_seed, share), labels(hash_seed) {}
  // Leaves `other` empty and fit for use. It keeps `groups`, which must then be restarted.
  DbContents(DbContents&& other) noexcept
      : pool(std::move(other.pool)),
        tables(std::move(other.tables)),
        outside_bytes(std::exchange(other.outside_bytes, 0)),
        outside_count(std::exchange(other.outside_count, 0)),
        field_expiry(std::move(other.field_expiry)),
        named_sums(std::exchange(other.named_sums, {})),
        labels(std::move(other.labels)),
        compressed(std::exchange(other.compressed, {})),
        dictionaries(std::exchange(other.dictionaries, {})),
        held(other.held),
        cold_store(other.cold_store),
        cold(std::exchange(other.cold, {})) {}
  DbContents& operator=(DbContents&&) = delete;
  ~DbContents() {
    groups.reset();
    FreeSome(SIZE_MAX);
  }

  uint64_t UsedBytes() const {
    return pool.UsedBytes() + outside_bytes + field_expiry.UsedBytes() + labels.UsedBytes() +
           tables.UsedBytes() + (groups == nullptr ? 0 : groups->UsedBytes());
  }

  // Account for a value that enters or leaves. One that has left cannot be read any more.
  void AddOutside(const Entry& entry) {
    if (entry.IsCompressed()) [[unlikely]]
      AddCompressed(entry);
    if (entry.encoding() < Encoding::kOutside) return;
    outside_bytes += entry.OutsideBytes();
    ++outside_count;
    if (groups != nullptr) [[unlikely]]
      groups->AddValue(entry);
    if (cold_store != nullptr) AddColdOrMovable(entry);
    if (entry.type() != ValueType::kNamed) return;
    named_sums.Add(SumsOf(entry));
    if (!entry.IsCold()) labels.Add(entry);
  }
  void RemoveOutside(const Entry& entry) {
    if (entry.IsCompressed()) [[unlikely]]
      RemoveCompressed(entry);
    if (entry.encoding() < Encoding::kOutside) return;
    outside_bytes -= entry.OutsideBytes();
    --outside_count;
    if (groups != nullptr) [[unlikely]]
      groups->RemoveValue(entry);
    if (cold_store != nullptr) RemoveColdOrMovable(entry);
    if (entry.type() != ValueType::kNamed) return;
    named_sums.Remove(SumsOf(entry));
    if (!entry.IsCold()) labels.Remove(entry);
  }
  // Accounts for an object that has changed in place, and took `bytes_before`.
  void NoteResized(const Entry& entry, size_t bytes_before) {
    const size_t change = entry.object()->UsedBytes() - bytes_before;
    outside_bytes += change;
    if (groups != nullptr) [[unlikely]]
      groups->AddValueBytes(entry, static_cast<int64_t>(change));
  }
  // Frees an entry that has left the tables, without its outside value.
  void FreeEntry(Entry* entry) {
    if (groups != nullptr) [[unlikely]]
      groups->RemoveEntry(*entry);
    EntryBuilder::FreeShell(pool, entry);
  }
  // The part of AddOutside and RemoveOutside that an object's change in place also needs. Require cold_store.
  void AddColdOrMovable(const Entry& entry);
  void RemoveColdOrMovable(const Entry& entry);

  // Frees in steps of about `effort` allocations; true when nothing is left. Nothing else may be done with it then. A
  // snapshot of the table ends. With `later`, objects of many allocations go there instead of being freed.
  bool FreeSome(size_t effort, std::vector<std::unique_ptr<Object>>* later = nullptr);

  // Counts everything again, and compares it with the sums and indexes.
  void CheckInvariants(absl::FunctionRef<Key(std::string_view)> make_key) const;

  EntryPool pool;
  EntryTables tables;
  std::unique_ptr<GroupCounts> groups;  // null without key-groups
  uint64_t outside_bytes = 0;
  uint64_t outside_count = 0;
  // One item for each hash with field TTLs, also for those of a cleared slot until they are freed.
  FieldExpiryIndex field_expiry;
  SumsByType named_sums;  // of values of kNamed
  LabelIndex labels;
  CompressedSums compressed;
  compression::DictionaryRefs dictionaries;
  HeldValues* held = nullptr;  // of discarded contents: it may keep objects instead of FreeSome
  ColdStore* cold_store = nullptr;  // null: no value becomes cold
  ColdSums cold;                    // without the movable values that `pool` counts

 private:
  // Requires a value of kNamed.
  ObjectSums SumsOf(const Entry& entry) const {
    return entry.IsCold() ? cold_store->SumsOf(entry) : entry.object()->Sums();
  }
  void AddCompressed(const Entry& entry);
  void RemoveCompressed(const Entry& entry);
};

}  // namespace norn
