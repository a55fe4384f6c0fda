#pragma once
// EvictionPool: the best candidates for eviction among the keys sampled so far, ordered by score.
// A candidate names its key by hash, and the key may have been used or deleted since.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/ids.h"
#include "engine/base/key_slot.h"

namespace norn {

class EvictionPool {
 public:
  // The samples of one visit come from one partition, and may all be hot keys. The pool holds enough
  // candidates for 16 such visits in a row.
  static constexpr size_t kSize = 128;

  using Priority = std::pair<uint64_t, uint16_t>;

  struct Candidate {
    uint64_t score = 0;  // the highest is evicted first
    uint64_t hash = 0;
    uint32_t stamp = 0;  // the bits of the entry from which the score was computed
    uint32_t partition = 0;
    DbIndex db;
    SlotId slot;
    // A random number that orders equal scores. With any fixed order, a visit with few samples
    // would place more of them in the pool than a visit with many.
    uint16_t tie_break = 0;

    Priority priority() const { return {score, tie_break}; }
  };

  size_t size() const { return candidates_.size(); }
  bool empty() const { return candidates_.empty(); }
  void Clear() { candidates_.clear(); }

  // Tells whether a candidate with this priority would enter the pool.
  bool Admits(Priority priority) const {
    return size() < kSize || priority > candidates_.front().priority();
  }

  // Tells whether the pool has the same key with the same stamp. Reads the whole pool.
  bool Has(const Candidate& candidate) const {
    return std::ranges::any_of(candidates_, [&](const Candidate& other) {
      return other.hash == candidate.hash && other.db == candidate.db &&
             other.stamp == candidate.stamp;
    });
  }

  // Adds the candidate, unless the pool is full of better ones.
  void Offer(const Candidate& candidate) {
    if (!Admits(candidate.priority())) return;
    const auto place =
        std::ranges::upper_bound(candidates_, candidate.priority(), {}, &Candidate::priority);
    if (size() < kSize) {
      candidates_.insert(place, candidate);
      return;
    }
    *std::move(candidates_.begin() + 1, place, candidates_.begin()) = candidate;
  }

  // Returns the candidate of this rank; the best has rank 0. Requires rank < size().
  const Candidate& At(size_t rank) const {
    CHECK(rank < size());
    return candidates_[size() - 1 - rank];
  }
  // Removes the candidate of this rank, and returns it. Requires rank < size().
  Candidate Take(size_t rank) {
    const Candidate taken = At(rank);
    candidates_.erase(candidates_.end() - 1 - static_cast<ptrdiff_t>(rank));
    return taken;
  }
  // Removes the `count` best candidates. Requires count <= size().
  void DropBest(size_t count) {
    CHECK(count <= size());
    candidates_.resize(size() - count);
  }

  // Sets each candidate's score to score_of(stamp).
  template <typename ScoreOf>
  void Rescore(const ScoreOf& score_of) {
    // An insertion sort, because the order is nearly right.
    for (size_t i = 0; i < size(); ++i) {
      candidates_[i].score = score_of(candidates_[i].stamp);
      for (size_t at = i; at > 0 && candidates_[at].priority() < candidates_[at - 1].priority();
           --at) {
        std::swap(candidates_[at], candidates_[at - 1]);
      }
    }
  }

 private:
  std::vector<Candidate> candidates_;  // ascending by score
};

}  // namespace norn
