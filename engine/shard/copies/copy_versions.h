#pragma once
// The version words by which a shard invalidates the threads' copies of its strings (hot_copies.h).
//
// Every call requires the shard's token. A shard without copies pays nothing for a write.

#include <array>
#include <bitset>
#include <cstdint>
#include "engine/env/executor.h"
#include "engine/keyspace/open_reads.h"

namespace norn {

class CopyVersions final : private OpenRead {
 public:
  // A copy is valid while its word has this value. Checking it needs no token, and writes nothing.
  struct Stamp {
    env::SharedWord* word = nullptr;
    uint64_t version = 0;

    bool IsCurrent(env::Executor& executor) const {
      return executor.CompareAndSwap(word, version, version) == version;
    }
  };

  // `writes` is the keyspace's.
  explicit CopyVersions(OpenReads& writes) : writes_(writes) {}

  // Returns the stamp for a copy of `key` as it is now.
  Stamp StampOf(const Key& key, env::Executor& executor);
  // Invalidates all copies, and stops listening to writes.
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
  env::Executor* executor_ = nullptr;  // while it listens
  std::bitset<kWords> stamped_;        // since they last advanced
  // Never 0, which would let the simulator switch executors. Only the token's holder writes them, so it may read them directly.
  alignas(64) std::array<env::SharedWord, kWords> words_ = {
      {{1}, {1}, {1}, {1}, {1}, {1}, {1}, {1}}};
};

}  // namespace norn
