#pragma once
// Learns from active expiry's passes over a database when its next key expires, so that an idle database is not scanned. Also keeps
// the average TTL for INFO.

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace norn {

class ExpiryForecast {
 public:
  // While both stay the same, no TTL has changed.
  struct Version {
    bool operator==(const Version&) const = default;

    uint64_t changes = 0;
    size_t deadlines = 0;
  };

  void BeginPass(const Version& version) { pass_ = {.version = version}; }
  // The pass has met a key that has not expired.
  void Add(int64_t deadline_ms) {
    pass_.earliest_ms = std::min(pass_.earliest_ms, deadline_ms);
    pass_.deadline_sum_ms += static_cast<double>(deadline_ms);
    ++pass_.keys;
  }
  // Moves the average towards the mean of one step of a pass.
  void EndStep(double mean_ttl_ms) {
    average_ttl_ms_ =
        average_ttl_ms_ == 0 ? mean_ttl_ms : average_ttl_ms_ * 0.98 + mean_ttl_ms * 0.02;
  }
  void EndPass(const Version& version, int64_t now_ms) {
    if (pass_.keys == 0 || pass_.version != version) return;
    pass_.complete = true;
    pass_.earliest_ms = std::min(pass_.earliest_ms, now_ms + kPassIntervalMaxMs);
    average_ttl_ms_ =
        pass_.deadline_sum_ms / static_cast<double>(pass_.keys) - static_cast<double>(now_ms);
  }
  // For keys that appear without a change of the version.
  void DiscardPass() { pass_ = {}; }

  // Returns the unix time at which the next pass is due; 0: now.
  int64_t NextPassMs(const Version& version) const {
    return pass_.complete && pass_.version == version ? pass_.earliest_ms : 0;
  }
  int64_t average_ttl_ms() const { return static_cast<int64_t>(average_ttl_ms_); }

 private:
  // Passes keep the average current, and find keys that a shrinking table has hidden from the last one.
  static constexpr int64_t kPassIntervalMaxMs = 10'000;

  struct Pass {
    Version version;
    int64_t earliest_ms = INT64_MAX;
    double deadline_sum_ms = 0;  // deadlines may be near the end of int64
    size_t keys = 0;
    bool complete = false;
  };

  Pass pass_;
  double average_ttl_ms_ = 0;
};

}  // namespace norn
