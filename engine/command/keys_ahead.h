#pragma once
// The keys of a command that has many, in their order, each with what its lookup will read on its way from memory already: while one
// key's miss is waited for, those of the next ones are too.

#include <algorithm>
#include <array>
#include <cstddef>

#include "engine/command/command.h"
#include "engine/keyspace/db.h"

namespace norn {

class KeysAhead {
 public:
  // The words from `first` on, each `step`-th.
  KeysAhead(const CommandContext& c, size_t first, size_t step) : c_(c), word_(first), step_(step) {
    while (begun_ < kAhead && word_ < c.count()) Begin();
    for (size_t i = 1; i < std::min(begun_, kAhead / 2); ++i) PrefetchEntry(i);
  }

  // Requires: there is one.
  Key Next() {
    if (next_ + kAhead / 2 < begun_) PrefetchEntry(next_ + kAhead / 2);
    const Key key = At(next_++);
    if (word_ < c_.count()) Begin();
    return key;
  }

  // Prefetches what erasing the next keys reads.
  void PrefetchErasures() {
    for (size_t i = next_ + kAhead / 2; i < begun_; ++i) PrefetchEntry(i);
    for (size_t i = next_; i < begun_; ++i) c_.DbFor(At(i)).PrefetchErase(At(i));
  }

  static constexpr size_t kAhead = 16;

 private:
  void Begin() {
    Key& key = At(begun_++);
    key = c_.KeyAt(word_);
    word_ += step_;
    Db& db = c_.DbFor(key);
    db.PrefetchTable(key);
    db.PrefetchBucket(key);
  }
  void PrefetchEntry(size_t number) { c_.DbFor(At(number)).PrefetchEntry(At(number)); }
  Key& At(size_t number) { return keys_[number % kAhead]; }

  const CommandContext& c_;
  size_t next_ = 0;  // these two count keys, not words: a division by the step would be slow
  size_t begun_ = 0;
  size_t word_;  // of the next key to begin
  const size_t step_;
  std::array<Key, kAhead> keys_;
};

}  // namespace norn
