#include "engine/keyspace/group_sampler.h"

#include <algorithm>
#include <cstdint>

#include "absl/container/inlined_vector.h"
#include "engine/structs/prefetch.h"

namespace norn {

size_t GroupSampler::Sample(size_t count) {
  const size_t keys = counts_.CountOf(prefixes_, volatile_only_);
  if (keys == 0) return 0;
  const EntryTables& tables = counts_.tables_;
  const size_t all = volatile_only_ ? tables.marked_size() : tables.size();
  const size_t reads_max = kReadsPerSample * count;
  const bool is_rare = keys * kReadsPerSample < all;
  // The lists also have the keys without a TTL, which may be nearly all.
  if (!is_rare || volatile_only_ || !AreListsWhole())
    ReadTable(std::min(reads_max, (count * all + keys - 1) / keys));
  if (is_rare && found_ < count) DrawFromLists(count - found_, keys);
  const PrefixSet short_lists = is_rare ? ShortLists() : 0;
  if (found_ == 0 || short_lists != 0) Walk(reads_max, short_lists);
  return read_;
}

void GroupSampler::Offer(const Entry& entry) {
  ++read_;
  if (volatile_only_ && !entry.has_deadline()) return;
  if ((prefixes_ & BitOfIndex(counts_.groups().PrefixOf(entry.key()))) == 0) return;
  ++found_;
  visit_(entry);
}

void GroupSampler::ReadTable(size_t reads) {
  absl::InlinedVector<const Entry*, 256> entries;
  counts_.tables_.Sample(prng_, volatile_only_, reads, [&](const Entry& entry) {
    Prefetch(&entry);
    entries.push_back(&entry);
  });
  for (const Entry* entry : entries) Offer(*entry);
}

// Divides the draws among the prefixes in proportion to their keys, rounding at random.
void GroupSampler::DrawFromLists(size_t count, size_t keys) {
  const auto exists = [this](const CandidateList::Item& item) {
    const Entry* const entry =
        counts_.tables_.FindByHash(item.slot, item.hash, [](const Entry&) { return true; }).item;
    if (entry == nullptr) {
      ++read_;
      return false;
    }
    Offer(*entry);
    return true;
  };
  uint64_t remainder = prng_.Below(keys);
  ForEachIndex(prefixes_, [&](uint32_t prefix) {
    remainder += counts_.SumsOf(prefix).Count(volatile_only_) * count;
    const size_t draws = std::min<size_t>(remainder / keys, count);
    remainder %= keys;
    counts_.CandidatesOf(prefix).Draw(prng_, draws, kReadsPerSample * draws, exists);
  });
}

void GroupSampler::Walk(size_t reads, PrefixSet short_lists) {
  uint64_t& cursor = counts_.search_cursor_;
  cursor = counts_.tables_.Scan(cursor, reads, [&](const Entry& entry) {
    Offer(entry);
    const uint32_t prefix = counts_.groups().PrefixOf(entry.key());
    if ((short_lists & BitOfIndex(prefix)) != 0)
      counts_.List(prefix, counts_.key_map_.MakeKey(entry.key()));
  });
}

bool GroupSampler::AreListsWhole() const {
  bool are_whole = counts_.is_complete();
  ForEachIndex(prefixes_,
               [&](uint32_t prefix) { are_whole &= counts_.CandidatesOf(prefix).is_whole(); });
  return are_whole;
}

// Returns the prefixes whose lists have lost keys, and hold less than half of what they could. A
// running count fills the lists by itself.
PrefixSet GroupSampler::ShortLists() const {
  PrefixSet lists = 0;
  if (!counts_.is_complete()) return lists;
  ForEachIndex(prefixes_, [&](uint32_t prefix) {
    const CandidateList& list = counts_.CandidatesOf(prefix);
    const size_t size_max = std::min<size_t>(counts_.SumsOf(prefix).keys, counts_.ListedKeysMax());
    if (!list.is_whole() && 2 * list.size() < size_max) lists |= BitOfIndex(prefix);
  });
  return lists;
}

}  // namespace norn
