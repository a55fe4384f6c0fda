#pragma once
// StartWatch: follows the restarts of another node, so that a node whose starts keep failing is not awaited again at each start (Y2 of
// member/shard_recovery.h).
//
// Pure; executor 0.

#include <cstdint>

#include "engine/base/time.h"
#include "engine/cluster/names/history.h"

namespace norn::cluster {

struct StartWatch {
  // A start has succeeded once its process has led, or has run this long after its load.
  static constexpr Duration kStableAfter = Duration::Seconds(10);
  // One restart after the failure itself, and one after each of three failed starts.
  static constexpr uint32_t kRestartsMax = 4;

  // Takes a report of the node. `before` is its previous report.
  void OnReport(const DataState& before, const DataState& report, Instant now) {
    if (report.boot != 0 && report.boot != boot) {
      if (boot != 0) {
        OnProcessEnded(before);
        ++restarts;
      }
      boot = report.boot;
      loaded_since.reset();
    }
    if (report.loading) return;
    died_in_load = false;
    position_at = now;
    if (!loaded_since) loaded_since = now;
    if (!report.never_led || now - *loaded_since >= kStableAfter) restarts = 0;
  }
  // The process that sent `last_report` is gone.
  void OnProcessEnded(const DataState& last_report) { died_in_load |= last_report.loading; }

  // Tells whether the node has died in its last load, or soon after each of its last loads.
  bool fails_to_start() const { return died_in_load || restarts >= kRestartsMax; }

  uint64_t boot = 0;               // DataState::boot of the node's process; 0: not told
  MaybeInstant loaded_since = {};  // the first report of that process after its load
  MaybeInstant position_at = {};   // the last report with a position; a node that loads has none
  uint32_t restarts = 0;           // since the last start that succeeded
  bool died_in_load = false;       // and no later load has ended
};

}  // namespace norn::cluster
