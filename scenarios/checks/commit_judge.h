#pragma once
// The loss model of synchronous replication: none. Unlike write_judge.h it knows no terms and no excuses.
//
// Every reply, of a primary or of a replica, shows committed data. So all replies about one key must fit one list that only grows,
// and a primary that is asked after a reply was received shows at least as much as that reply did. The last reading of a run comes
// after every write, so this includes that each acknowledged write, and each value that a client saw, is there at the end.

#include "scenarios/history/cluster_history.h"
#include "scenarios/spec/checks.h"

namespace norn::scenarios {

void JudgeCommits(const ClusterHistory& history, CheckTally& tally);

}  // namespace norn::scenarios
