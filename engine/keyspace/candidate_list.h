#pragma once
// CandidateList: some keys of one prefix, by hash and slot. Eviction draws from it where the prefix
// has too few of a table's keys to be found by sampling the table (group_sampler.h).
//
// A deleted key stays in the list until a draw meets it or a new key overwrites it. So entries need
// no link to the list, and a deletion costs nothing.

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/prng.h"
#include "engine/keyspace/key_map.h"

namespace norn {

class CandidateList {
 public:
  struct Item {
    uint64_t hash = 0;
    SlotId slot;
  };

  size_t size() const { return items_.size(); }
  // Tells whether the list has every key that was added, unless that was deleted.
  bool is_whole() const { return is_whole_; }
  uint64_t UsedBytes() const { return items_.capacity() * sizeof(Item); }

  // Adds the key. In a list of `size_max` items, it overwrites one that its hash chooses.
  void Add(const Key& key, size_t size_max) {
    CHECK(size_max > 0);
    if (size() < size_max) return items_.push_back({key.hash, key.slot});
    constexpr int kPartitionBits = 24;  // the lower bits are alike in a partition (key_map.h)
    items_[(key.hash >> kPartitionBits) % size()] = {key.hash, key.slot};
    is_whole_ = false;
  }

  // Calls exists(item) for different random items, until it has returned true `count` times or has
  // been called `calls_max` times. Removes the items for which it returns false.
  template <typename Exists>
  void Draw(Prng& prng, size_t count, size_t calls_max, const Exists& exists) {
    size_t drawn = 0;  // these items are at the front
    for (size_t calls = 0; drawn < count && drawn < size() && calls < calls_max; ++calls) {
      std::swap(items_[drawn], items_[drawn + prng.Below(size() - drawn)]);
      if (exists(items_[drawn])) {
        ++drawn;
        continue;
      }
      items_[drawn] = items_.back();
      items_.pop_back();
    }
  }

 private:
  std::vector<Item> items_;
  bool is_whole_ = true;
};

}  // namespace norn
