#pragma once
// CopyVersions: the version counters with which a partition invalidates the executors' copies of
// its strings (hot_copies.h).
//
// Every method requires the partition's lock. While a partition has no copies, its writes pay
// nothing for this class.

#include <array>
#include <bitset>
#include <cstdint>
#include "engine/env/executor.h"
#include "engine/keyspace/open_reads.h"

namespace norn {

class CopyVersions final : private OpenRead {
 public:
  // The version at which a copy was made. The copy is valid while `*word` equals `version`.
  // IsCurrent needs no lock and changes nothing.
  struct Stamp {
    env::SharedWord* word = nullptr;
    uint64_t version = 0;

    bool IsCurrent(env::Executor& executor) const {
      return executor.CompareAndSwap(word, version, version) == version;
    }
  };

  // `writes` belongs to the partition's keyspace, and reports each write before it happens.
  explicit CopyVersions(OpenReads& writes) : writes_(writes) {}

  // Returns the stamp for a copy of the current value of `key`.
  Stamp StampOf(const Key& key, env::Executor& executor);
  bool MayHaveCopies() const { return executor_ != nullptr; }
  // Invalidates all copies of the partition's strings, and stops listening to writes.
  void EndCopies() {
    if (__builtin_expect(executor_ != nullptr, 0)) StopListening();
  }

 private:
  static constexpr size_t kWords = 8;

  static size_t WordOf(const Key& key) { return key.hash % kWords; }
  void BeforeWrite(DbIndex db, const Key& key, const Entry* before) override;
  void BeforeAll() override;
  void Advance(size_t word);
  void StopListening();

  OpenReads& writes_;
  env::Executor* executor_ = nullptr;  // non-null while this object listens to writes
  std::bitset<kWords> stamped_;        // the words that StampOf has used since their last increment
  // The version counters, indexed by key hash. They are never 0, which would let the simulator
  // switch executors. Only the lock's holder writes them, so the holder may read them directly.
  alignas(64) std::array<env::SharedWord, kWords> words_ = {
      {{1}, {1}, {1}, {1}, {1}, {1}, {1}, {1}}};
};

}  // namespace norn
