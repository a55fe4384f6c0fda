#pragma once
// Clients of the drill `script` that each hold the nodes to one rule. Each runs in a fiber of its own, on keys of its own.

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "scenarios/testbed/operations/steps/stage.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios::workloads {

// After all has healed, a client gets the full guarantees again within this.
inline constexpr Duration kRecoveredWithin = Duration::Seconds(30);

// Waits until all has healed. False: an action has voided all guarantees.
inline bool AwaitHealing(Stage& stage) {
  while (!stage.ended) stage.site.Sleep(Duration::Millis(50));
  return !stage.Happened(cost::kRuin);
}

inline bool HasWatcher(const Site& site, Watcher watcher) {
  return std::ranges::count(site.scenario().drill.watchers,
                            kWatcherNames[static_cast<size_t>(watcher)]) > 0;
}

// Every fourth client and the watcher `endpoints` send any command, also FUNCTION FLUSH.
inline bool MayFlushLibraries(const Site& site) {
  return site.scenario().clients.count.high >= 4 || HasWatcher(site, Watcher::kEndpoints);
}

// With synchronous replication no reply shows a write that is not committed, whichever command wrote and whichever reads.
void WatchCommits(Stage& stage);
// A query finds exactly the keys that match: after any change of a key or its deadline, and while the index is rebuilt.
void WatchDocuments(Stage& stage);
// A client that has left while it waited takes no element.
void WatchJobs(Stage& stage);
// INFO, CLUSTER INFO and /ready agree with each other, and with what happens to a write.
void WatchStatus(Stage& stage);

// These compare the cluster with a single server (scenarios/testbed/workloads/reference).

// An endpoint replies as one server does.
void WatchReplies(Stage& stage);
// A backup of a cluster is of one moment, and can be restored.
void WatchBackups(Stage& stage);
// A backup restores all that the cluster holds. Call when the other clients have ended.
void CheckFinalBackup(Stage& stage);
// A restore into the cluster outlasts faults, and succeeds only with all keys.
void WatchRestore(Stage& stage);
// Waits until that restore has found the cluster empty. Other clients may write from then on.
void AwaitRestoredKeys(Stage& stage);

// These two are in scenarios/testbed/workloads/archive.

// What the nodes need for them. Every node has nodes.conf, and the simulated token service takes any token.
inline constexpr std::pair<std::string_view, std::string_view> kArchiveOptions[] = {
    {"archive-url", "s3://bucket"},
    {"archive-interval", "200"},
    {"archive-mark-interval", "700"},
    {"archive-keep", "3"},
    {"s3-endpoint", "http://10.9.0.1:9000"},
    {"s3-token-service", "http://10.9.0.1:9000"},
    {"s3-role", "archiver"},
    {"s3-web-identity-file", "nodes.conf"}};
// Every mark in the archive restores to the state that clients saw.
void WatchArchive(Stage& stage);
// The archive restores all that the cluster holds. Call when the other clients have ended.
void CheckFinalArchive(Stage& stage);

// The rest use another port than the normal one, and do nothing where that is not open. They are in scenarios/testbed/workloads/endpoint.

// Remote write, remote read and /metrics serve what was written, or put the request off.
void WatchPrometheus(Stage& stage);
// Writes through an endpoint are kept like any other, and none runs twice. Planned steps cause no error.
void WatchEndpoints(Stage& stage);
// The writes of a pipeline to one slot take effect in their order.
void WatchPipelines(Stage& stage);
// While a slot moves key by key, a write that names another key than it changes makes no second copy of that key.
void WatchMovingSlots(Stage& stage);
// A client that caches a value is told when it has changed.
void WatchCaches(Stage& stage);
// What the owner of a key refuses a user, it refuses through an endpoint too.
void WatchRights(Stage& stage);
// SCAN misses no key while slots move.
void WatchScans(Stage& stage);
// Blocked clients and WATCH outlast planned steps, and a fault ends them safely.
void WatchSessions(Stage& stage);
// Each message comes at most once, and a subscription outlasts faults.
void WatchChannels(Stage& stage);
// Users, options, libraries and scripts that are changed at an endpoint hold at every endpoint, and in the end on every node.
void WatchSharedConfig(Stage& stage);
inline constexpr std::string_view kSharedUserName = "rotated";
// Returns how the nodes differ in the version of these, or a replica from its primary in libraries; "": they agree.
std::string SharedConfigDiffers(Stage& stage);
// Clients that are configured for Sentinel follow the primary.
void WatchSentinels(Stage& stage);

}  // namespace norn::scenarios::workloads
