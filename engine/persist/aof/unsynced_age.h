#pragma once
// How long the oldest byte of the log has waited for its sync. The time counts from its append, and not from its write, which may
// have waited for a slow disk too.

#include <cstdint>
#include <deque>
#include <utility>

#include "engine/base/time.h"
#include "engine/env/env.h"
#include "engine/persist/aof/aof_buffer.h"

namespace norn::persist {

class UnsyncedAge {
 public:
  explicit UnsyncedAge(env::Clock& clock) : clock_(clock) {}

  // Call after each append. Reads the clock once for each chunk, which is synced as a whole.
  void NoteAppended(const AofBuffer& buffer) {
    const uint64_t chunk = buffer.last_chunk_begin();
    if (std::exchange(timed_chunk_, chunk) != chunk || batches_.empty()) {
      const Instant now = clock_.Now();
      if (batches_.empty() || now - batches_.back().began >= kGrain) batches_.push_back({now});
    }
    batches_.back().end = buffer.end();
  }

  // The bytes before `position` wait no longer.
  void DropBefore(uint64_t position) {
    while (!batches_.empty() && batches_.front().end <= position) batches_.pop_front();
  }

  // Zero if no byte waits.
  Duration Oldest() const {
    return batches_.empty() ? Duration{0} : clock_.Now() - batches_.front().began;
  }

 private:
  static constexpr Duration kGrain = Duration::Millis(100);

  // Bytes that were appended at about the same time.
  struct Batch {
    Instant began;
    uint64_t end = 0;
  };

  env::Clock& clock_;
  std::deque<Batch> batches_;
  uint64_t timed_chunk_ = 0;  // where the last chunk begins whose time is in batches_
};

}  // namespace norn::persist
