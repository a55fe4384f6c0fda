#pragma once
// What the concurrent workloads share. Each runs in a fiber of its own, on keys of its own.

#include <string>
#include <string_view>

#include "scenarios/testbed/operations/steps/stage.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios::workloads {

// After all has healed, a client gets the full guarantees again within this.
inline constexpr Duration kRecoveredWithin = Duration::Seconds(30);

// Waits until all has healed. False: an action has voided all guarantees.
inline bool AwaitHealing(Stage& stage) {
  while (!stage.ended) stage.site.Sleep(Duration::Millis(50));
  return !stage.CannotHeal();
}

// Every fourth client and the watcher `endpoints` send any command, also FUNCTION FLUSH.
inline bool MayFlushLibraries(const Site& site) {
  return site.scenario().clients.count.high >= 4 || HasWatcher(site, "endpoints");
}

// Waits until the workload `restore` has found the cluster empty. Other clients may write from then on.
void AwaitRestoredKeys(Stage& stage);

// Keys that must be kept are in database 0, and in so many of the last.
inline constexpr int64_t kKeptDatabases = 2;

// The user that the workload `shared` changes.
inline constexpr std::string_view kSharedUserName = "rotated";
// Returns how the nodes differ in the version of the shared configuration, or a replica from its primary in libraries; "": they agree.
std::string SharedConfigDiffers(Stage& stage);

}  // namespace norn::scenarios::workloads
