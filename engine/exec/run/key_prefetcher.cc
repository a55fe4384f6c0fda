#include "engine/exec/run/key_prefetcher.h"

#include <utility>

#include "engine/exec/partition/copies/hot_copies.h"
#include "engine/exec/partition/partition_prefetch.h"

namespace norn {

void KeyPrefetcher::Add(std::span<const std::string_view> args, DbIndex db) {
  constexpr size_t kKeyBytesMax = 256;  // a longer argument is not worth a second hash
  if (count_ == kKeysMax || args.size() < 2 || args[1].size() > kKeyBytesMax) return;
  Key key = state_.key_map.MakeKey(args[1]);
  key.bytes = {};
  const uint32_t partition = state_.key_map.ShardOf(key);
  targets_[count_++] = {.key = key, .partition = partition, .db_index = db};
  PrefetchPartition(partition, state_);
}

void KeyPrefetcher::Prefetch(Instant now) {
  const std::span<Target> targets(targets_.data(), std::exchange(count_, 0));
  // While threads compete for locks, a second hold of each lock costs more than the misses.
  if (targets.size() < 2 || state_.contention->is_high() || state_.copies->IsActive(now)) return;
  if (state_.condition.loading) return;
  WaveLocks locks(state_);
  for (Target& target : targets) {
    if (locks.Take(target.partition))
      target.db = state_.keyspaces[target.partition]->FindDb(target.db_index);
  }
  const auto for_each_key = [targets](auto prefetch) {
    for (const Target& target : targets) {
      if (target.db != nullptr) prefetch(*target.db, target.key);
    }
  };
  if (state_.key_map.slots)
    for_each_key([](const Db& db, const Key& key) { db.PrefetchTable(key); });
  for_each_key([](const Db& db, const Key& key) { db.PrefetchBucket(key); });
  for_each_key([](const Db& db, const Key& key) { db.PrefetchEntry(key); });
  locks.Release();
}

}  // namespace norn
