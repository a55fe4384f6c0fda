#pragma once
// Clients of the drill `script` that each hold the nodes to one rule. Each runs in a fiber of its own, on keys of its own.

#include "scenarios/drills/script/stage.h"

namespace norn::scenarios::drills {

// With synchronous replication no reply shows a write that is not committed, whichever command wrote and whichever reads.
void WatchCommits(Stage& stage);
// A query finds exactly the keys that match: after any change of a key or its deadline, and while the index is rebuilt.
void WatchDocuments(Stage& stage);
// A client that has left while it waited takes no element.
void WatchJobs(Stage& stage);
// INFO, CLUSTER INFO and /ready agree with each other, and with what happens to a write.
void WatchStatus(Stage& stage);
// A backup of a cluster is of one moment.
void WatchBackups(Stage& stage);

// The rest use another port than the normal one, and do nothing where that is not open. They are in scenarios/drills/endpoint.

// Remote write, remote read and /metrics serve what was written, or put the request off.
void WatchPrometheus(Stage& stage);
// Writes through an endpoint are kept like any other, and none runs twice. Planned steps cause no error.
void WatchEndpoints(Stage& stage);
// The writes of a pipeline to one slot take effect in their order.
void WatchPipelines(Stage& stage);
// A client that caches a value is told when it has changed.
void WatchCaches(Stage& stage);
// What the owner of a key refuses a user, it refuses through an endpoint too.
void WatchRights(Stage& stage);
// SCAN misses no key while slots move.
void WatchScans(Stage& stage);
// Blocked clients and WATCH outlast planned steps.
void WatchSessions(Stage& stage);
// So do subscriptions: each message comes once, in its turn.
void WatchChannels(Stage& stage);
// Clients that are configured for Sentinel follow the primary.
void WatchSentinels(Stage& stage);

}  // namespace norn::scenarios::drills
