#pragma once
// The bytes that one request may build while it runs: rows of a query, values of a script, decoded messages. Whoever builds takes the
// bytes first, and ends the request with `error()` if they are refused. Used by one fiber at a time.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/check.h"
#include "engine/base/knob.h"

namespace norn {

// So much is granted to every request without a look at any limit.
inline constexpr Knob kSmallRequestBytes("small-request-bytes", 64 * 1024);

// An effect exists up to so many times at once: at a replica in the open transaction, its queue, its effects and the AOF's buffer.
inline constexpr uint64_t kCopiesOfEffects = 4;
// The memory of one argument, beside its bytes, in a parser or in a transaction's queue.
inline constexpr uint64_t kQueuedArgBytes = 48;

// The reply where the process has no room.
inline constexpr std::string_view kNoRoomInProcess =
    "OOM the command needs more memory than the process's limit leaves";
// The reply where the operating system has refused memory.
inline constexpr std::string_view kAllocationFailed =
    "OOM the operating system has no memory for the request";

class RequestBudget {
 public:
  // Grants everything: for work that no client asked for, and tests.
  RequestBudget() = default;
  RequestBudget(const RequestBudget&) = delete;
  RequestBudget& operator=(const RequestBudget&) = delete;
  virtual ~RequestBudget() = default;

  // False: nothing was taken, and error() says why.
  [[nodiscard]] bool Take(uint64_t bytes) {
    if (bytes > granted_ - used_ && !Grow(bytes)) return false;
    used_ += bytes;
    return true;
  }
  // Takes what is missing to `bytes` in all, for work that builds one growing thing.
  [[nodiscard]] bool Reach(uint64_t bytes) { return bytes <= used_ || Take(bytes - used_); }
  // Of what was taken. What is left goes back when the budget ends.
  void Give(uint64_t bytes) {
    CHECK(bytes <= used_);
    used_ -= bytes;
  }

  uint64_t used() const { return used_; }
  // The reply to the last refusal, without "-"; empty if there was none.
  const std::string& error() const { return error_; }
  bool refused() const { return !error_.empty(); }

 protected:
  void Reset() {
    used_ = granted_ = 0;
    error_.clear();
  }
  // Asks for `needed` bytes in all. Returns what is granted in all, `needed` or more; or 0, with the reason in `*error`.
  virtual uint64_t Reserve(uint64_t /*needed*/, std::string* /*error*/) { return UINT64_MAX; }

 private:
  bool Grow(uint64_t bytes) {
    const uint64_t granted = Reserve(used_ + std::min(bytes, UINT64_MAX - used_), &error_);
    granted_ = std::max(granted_, granted);
    return bytes <= granted_ - used_;
  }

  uint64_t used_ = 0;
  uint64_t granted_ = 0;
  std::string error_;
};

}  // namespace norn
