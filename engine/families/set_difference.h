#pragma once
// SetDifference: tells which members of a first set are in none of the other sets, for SDIFF and ZDIFF.
//
// Asking every set about every member would take the product of both numbers. So if there are many sets, the small ones are walked
// once, and only the others are asked. The time is then linear in the sizes of all sets.

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/base/hash.h"

namespace norn {

// `Sets` has, for sets that are numbered from 0: count(), SizeOf(set), Contains(set, member) and ForEach(set, visit).
template <typename Sets>
class SetDifference {
 public:
  explicit SetDifference(const Sets& sets) : sets_(sets) {
    const size_t walked_size_max = sets.count() > kAskedSetsMax ? sets.SizeOf(0) / kWalkCost : 0;
    for (size_t set = 1; set < sets.count(); ++set) {
      const size_t size = sets.SizeOf(set);
      if (size > walked_size_max) {
        asked_.push_back(set);
      } else if (size > 0) {
        Walk(set);
      }
    }
  }

  // Requires a member of the first set.
  bool Keeps(std::string_view member) const {
    const auto hit = walked_.empty() ? walked_.end() : walked_.find(HashBytes(member, 0));
    if (hit == walked_.end()) {
      for (const size_t set : asked_) {
        if (sets_.Contains(set, member)) return false;
      }
      return true;
    }
    if (sets_.Contains(hit->second, member)) return false;
    for (size_t set = 1; set < sets_.count(); ++set) {  // two members have the same hash
      if (sets_.Contains(set, member)) return false;
    }
    return true;
  }

 private:
  static constexpr size_t kAskedSetsMax = 8;
  // Walking a member costs about as much as so many lookups.
  static constexpr size_t kWalkCost = 4;

  void Walk(size_t set) {
    sets_.ForEach(set, [&](std::string_view member) {
      if (sets_.Contains(0, member)) walked_.try_emplace(HashBytes(member, 0), set);
    });
  }

  const Sets& sets_;
  std::vector<size_t> asked_;
  std::unordered_map<uint64_t, size_t> walked_;  // by a member's hash: a walked set that has it
};

}  // namespace norn
