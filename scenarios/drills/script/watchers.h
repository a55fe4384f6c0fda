#pragma once
// Clients of the drill `script` that each hold the nodes to one rule. Each runs in a fiber of its own, on keys of kWatchedTag.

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

}  // namespace norn::scenarios::drills
