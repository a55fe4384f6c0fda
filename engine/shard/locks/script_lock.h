#pragma once
// The right to wait for a token while holding others, in any order. A node with several shards has one such lock.
//
// A script that builds key names takes the token of a shard when it first uses a key there, and keeps all of them until it ends
// (strict two-phase locking). Its writes cannot be undone, so it can never give a token back early. Two such scripts could each hold
// what the other needs; therefore only the holder of this lock may work that way.
//
//   L1  The lock comes before all tokens: a fiber waits for it only while it holds none.
//   L2  Before the holder waits for a token, it marks those that it has (Token::MarkWaiting). A collector that waits for one of
//       these gives its other tokens back. Every cycle of waits would include such a collector, so there is none.
//   L3  A fiber that collects every token takes the lock too. So "every token" still means that no script runs.
//   L4  While a script holds the lock, active expiry deletes only what had expired when the script began.
//   L5  Nothing is evicted for what that script adds until it ends. The victims would be keys that it has not reached yet.

#include <algorithm>
#include <cstdint>

#include "engine/env/executor.h"
#include "engine/shard/locks/shared_sum.h"
#include "engine/shard/locks/token.h"

namespace norn {

class ScriptLock {
 public:
  explicit ScriptLock(uint32_t shard_count) : shard_count_(shard_count) {}

  // Of the node. Constant.
  uint32_t shard_count() const { return shard_count_; }
  Token& token() { return token_; }

  // Parks until the current holder has released it. Requires: the caller holds no token.
  void AwaitHolder(env::Executor& executor) {
    token_.Take(executor, /*refusable=*/false);
    token_.Release(executor);
  }

  // L4. Call it before the script reads its clock. Requires the lock.
  void LimitExpiry(env::Executor& executor, int64_t unix_ms) {
    limit_ms_ = static_cast<uint64_t>(std::max<int64_t>(unix_ms, 1));
    executor.CompareAndSwap(&expiry_limit_ms_, kNoLimit, limit_ms_);
  }
  // Also ends the limit. Never parks.
  void Release(env::Executor& executor) {
    if (limit_ms_ != kNoLimit) executor.CompareAndSwap(&expiry_limit_ms_, limit_ms_, kNoLimit);
    limit_ms_ = kNoLimit;
    if (const TokenWaits& waits = token_.waits(); waits.count != shown_.count) {
      wait_count_.Add(executor, static_cast<int64_t>(waits.count - shown_.count));
      wait_nanos_.Add(executor, static_cast<int64_t>(waits.nanos - shown_.nanos));
      shown_ = waits;
    }
    token_.Release(executor);
  }
  // Up to the last Release. Needs no lock.
  TokenWaits Waits(env::Executor& executor) {
    return {.count = wait_count_.Load(executor), .nanos = wait_nanos_.Load(executor)};
  }
  // Returns the time up to which active expiry may delete. Read `now_ms` before the call. Any executor.
  int64_t ExpiryTime(env::Executor& executor, int64_t now_ms) {
    return std::min(now_ms, static_cast<int64_t>(LoadWord(executor, &expiry_limit_ms_)));
  }

  // L5: what the script has added to the node's memory. Any executor.
  uint64_t GrowthBytes(env::Executor& executor) { return shown_growth_bytes_.Load(executor); }
  // These two require the lock.
  uint64_t growth_bytes() const { return growth_bytes_; }
  void SetGrowth(env::Executor& executor, uint64_t bytes) {
    if (bytes != growth_bytes_) shown_growth_bytes_.Store(executor, bytes);
    growth_bytes_ = bytes;
  }

 private:
  static constexpr uint64_t kNoLimit = INT64_MAX;

  const uint32_t shard_count_;
  alignas(64) Token token_;
  env::SharedWord expiry_limit_ms_{kNoLimit};
  uint64_t limit_ms_ = kNoLimit;  // the holder's copy
  TokenWaits shown_;              // the holder's copy of the next two
  SharedSum wait_count_{SharedSum::NeverZero()};
  SharedSum wait_nanos_{SharedSum::NeverZero()};
  SharedSum shown_growth_bytes_{SharedSum::NeverZero()};
  uint64_t growth_bytes_ = 0;  // the holder's copy
};

}  // namespace norn
