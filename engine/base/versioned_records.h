#pragma once
// Ordered maps of records that nodes merge in any order. A record has a `version` and a strict total order `WinsOver`; a deleted name
// keeps a record, its tombstone.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace norn {

// Stores `record` unless the name has one that is at least as good. Returns whether it did.
template <typename Records>
bool TakeIfWinner(Records& records, const typename Records::key_type& name,
                  const typename Records::mapped_type& record) {
  const auto [own, added] = records.try_emplace(name, record);
  if (added) return true;
  if (!record.WinsOver(own->second)) return false;
  own->second = record;
  return true;
}

template <typename Records>
uint64_t LastVersionOf(const Records& records) {
  uint64_t last = 0;
  for (const auto& [name, record] : records) last = std::max(last, record.version);
  return last;
}

// Returns the versions and names of all tombstones but the newest `kept`, oldest first.
template <typename Records, typename IsTombstone>
auto OldTombstones(const Records& records, size_t kept, IsTombstone is_tombstone) {
  std::vector<std::pair<uint64_t, typename Records::key_type>> old;
  for (const auto& [name, record] : records) {
    if (is_tombstone(record)) old.emplace_back(record.version, name);
  }
  std::sort(old.begin(), old.end());
  old.resize(old.size() - std::min(kept, old.size()));
  return old;
}

}  // namespace norn
