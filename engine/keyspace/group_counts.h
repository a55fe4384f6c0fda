#pragma once
// GroupCounts: the keys and the memory of one database, for each prefix of key-groups. A database
// has one only while that option is set.
//
// After the prefixes have changed, housekeeping counts the keys again, with a SCAN cursor.
//
//   C1  The sums include exactly the keys whose position lies before the cursor, and all keys once
//       the count is complete. So a change is applied to the sums only if its key is included.
//   C2  The keys of a cleared slot stay in the sums until they are freed. A count waits for that,
//       and starts again when a slot is cleared, because its cursor cannot reach those keys.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "engine/keyspace/candidate_list.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/entry_tables.h"
#include "engine/keyspace/key_groups.h"
#include "engine/keyspace/key_map.h"

namespace norn {

// Returns what a key adds to its group or prefix. Its memory is that of its entry, its value in memory
// or on the SSD, and a fixed share of the table.
KeySums SumsOfKey(const Entry& entry);

class GroupCounts {
 public:
  // Begins to count the keys of `tables`. `groups` and `tables` must outlive this object.
  GroupCounts(const KeyGroups& groups, const KeyMap& key_map, const EntryTables& tables);

  const KeyGroups& groups() const { return *groups_; }
  // Starts a new count unless `groups` has the same prefixes.
  void Adopt(const KeyGroups& groups);

  // ---- changes ----
  // These three account for the entry itself.
  void AddEntry(const Entry& entry, const Key& key);
  void RemoveEntry(const Entry& entry);
  // Requires that both have the same key.
  void ReplaceEntry(const Entry& old, const Entry& entry);
  // These three account for the value outside it.
  void AddValue(const Entry& entry);
  void RemoveValue(const Entry& entry);
  void AddValueBytes(const Entry& entry, int64_t bytes);
  void OnSlotCleared();

  // ---- counting ----
  bool is_complete() const { return !cursor_; }
  // Discards the sums. The count of an empty database is complete at once.
  void Restart();
  bool CanCount() const { return cursor_ && !HasDetached(); }  // C2
  // Counts about `keys` more keys. Requires CanCount.
  void CountSome(size_t keys);

  // ---- results ----
  const KeySums& SumsOf(uint32_t prefix) const { return rows_[prefix].sums; }
  // Returns the number of keys, or of keys with a TTL, that have one of the prefixes. Keys that are
  // not counted yet may have any.
  size_t CountOf(PrefixSet prefixes, bool volatile_only) const;
  CandidateList& CandidatesOf(uint32_t prefix) { return rows_[prefix].candidates; }
  // Adds a key to its prefix's list. Requires that the key is counted.
  void List(uint32_t prefix, const Key& key);
  size_t ListedKeysMax() const;
  uint64_t UsedBytes() const { return list_bytes_; }

  // Counts everything again, and compares it with the sums.
  void CheckInvariants() const;

 private:
  friend class GroupSampler;

  struct Row {
    KeySums sums;
    CandidateList candidates;
  };

  bool IsCounted(const Entry& entry) const;
  bool HasDetached() const;

  const KeyGroups* groups_;
  const KeyMap key_map_;
  const EntryTables& tables_;
  std::vector<Row> rows_;           // by prefix
  std::optional<uint64_t> cursor_;  // absent: the count is complete
  uint64_t list_bytes_ = 0;
  uint64_t search_cursor_ = 0;  // of GroupSampler's search for keys that no list has
};

}  // namespace norn
