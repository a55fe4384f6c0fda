#pragma once
// The access bits of an entry: when it was used last (LRU), or how often (LFU, Morris counter with decay), as
// maxmemory-policy chooses. The low 24 bits are Valkey's, so that OBJECT FREQ, RDB files and eviction agree. Only the adaptive
// policies set the 8 above them.

#include <algorithm>
#include <cstdint>

#include "engine/base/prng.h"
#include "engine/config/fwd.h"

namespace norn {

struct AccessPolicy {
  bool lfu = false;
  bool adaptive = false;
  uint32_t lfu_log_factor = 10;
  uint32_t lfu_decay_minutes = 1;  // 0: never
  bool operator==(const AccessPolicy&) const = default;
};

// What the access bits of entries mean under these options.
AccessPolicy AccessPolicyOf(const config::DataOptions& options);

inline constexpr uint32_t kLruClockMax = (1u << 24) - 1;
inline constexpr uint32_t kLfuInitialCount = 5;

// ---- LRU: unix seconds, 24 bits ----

inline uint32_t LruClock(int64_t now_ms) {
  return static_cast<uint32_t>(static_cast<uint64_t>(now_ms) / 1000) & kLruClockMax;
}
inline uint64_t LruIdleMs(uint32_t access, int64_t now_ms) {
  const uint32_t clock = LruClock(now_ms);
  const uint32_t then = access & kLruClockMax;
  const uint32_t seconds = clock >= then ? clock - then : clock + (kLruClockMax - then);
  return uint64_t{seconds} * 1000;
}

// ---- LFU: 16 bits of unix minutes, 8 bits of logarithmic count ----

inline uint32_t LfuMinutes(int64_t now_ms) {
  return static_cast<uint32_t>(static_cast<uint64_t>(now_ms) / 60000) & 0xffff;
}
inline uint32_t LfuPack(uint32_t count, int64_t now_ms) { return LfuMinutes(now_ms) << 8 | count; }

// The count as it has decayed by now.
inline uint32_t LfuCount(uint32_t access, int64_t now_ms, const AccessPolicy& policy) {
  const uint32_t count = access & 0xff;
  if (policy.lfu_decay_minutes == 0) return count;
  const uint32_t then = access >> 8 & 0xffff;
  const uint32_t minutes = LfuMinutes(now_ms);
  const uint32_t elapsed = minutes >= then ? minutes - then : 65535 - then + minutes;
  const uint32_t periods = elapsed / policy.lfu_decay_minutes;
  return periods > count ? 0 : count - periods;
}

// One use more: the higher the count, the less likely it moves.
inline uint32_t LfuIncrement(uint32_t count, const AccessPolicy& policy, Prng& prng) {
  if (count >= 255) return 255;
  const uint32_t base = count > kLfuInitialCount ? count - kLfuInitialCount : 0;
  return prng.OneIn(uint64_t{base} * policy.lfu_log_factor + 1) ? count + 1 : count;
}

// ---- adaptive (adaptive.h): 3 bits of uses, 5 bits of ticks within the second, and LRU's 24 ----

inline constexpr uint32_t kUsesMax = 7;
inline constexpr uint32_t kTicksPerSecond = 32;

// In how many ticks the key was used after the one in which it came: a burst is one use.
inline uint32_t UsesOf(uint32_t access) { return access >> 29; }
inline uint32_t WithUses(uint32_t access, uint32_t uses) { return uses << 29 | access << 3 >> 3; }

inline uint32_t AdaptiveClock(int64_t now_ms) {
  const auto ms = static_cast<uint32_t>(static_cast<uint64_t>(now_ms) % 1000);
  return ms * kTicksPerSecond / 1000 << 24 | LruClock(now_ms);
}
// Another thread may have read the clock later: a use up to a minute ahead is one of now.
inline uint32_t IdleTicks(uint32_t access, int64_t now_ms) {
  constexpr uint32_t kTicksMax = (1u << 29) - 1;
  const auto ticks = [](uint32_t bits) { return bits << 5 | (bits >> 24 & 31); };
  const uint32_t idle = (ticks(AdaptiveClock(now_ms)) - ticks(access)) & kTicksMax;
  return idle > kTicksMax - 60 * kTicksPerSecond ? 0 : idle;
}
inline uint32_t AdaptiveTouched(uint32_t access, int64_t now_ms) {
  if (IdleTicks(access, now_ms) == 0) return access;
  return WithUses(AdaptiveClock(now_ms), std::min(UsesOf(access) + 1, kUsesMax));
}

// ---- whichever the policy says ----

inline uint32_t InitialAccess(int64_t now_ms, const AccessPolicy& policy) {
  if (policy.adaptive) return AdaptiveClock(now_ms);
  return policy.lfu ? LfuPack(kLfuInitialCount, now_ms) : LruClock(now_ms);
}
inline uint32_t TouchedAccess(uint32_t access, int64_t now_ms, const AccessPolicy& policy,
                              Prng& prng) {
  if (policy.adaptive) return AdaptiveTouched(access, now_ms);
  if (!policy.lfu) return LruClock(now_ms);
  return LfuPack(LfuIncrement(LfuCount(access, now_ms, policy), policy, prng), now_ms);
}

}  // namespace norn
