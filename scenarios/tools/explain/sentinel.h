#pragma once
// Redis and Valkey Sentinel: what its events say about the primaries that it watches, and why a failover did not come about.
//
//   +sdown master NAME IP PORT                      one Sentinel does not reach it
//   +odown master NAME IP PORT #quorum 2/2          enough of them do not
//   +switch-master NAME OLD-IP OLD-PORT IP PORT     it was replaced
//   -failover-abort-REASON master NAME IP PORT      an attempt failed

#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {

// Whether a line of a log is an event of a Sentinel that matters here.
bool IsSentinelEvent(std::string_view message);

// What became of one primary that Sentinels watch, or one node that was told what to be.
struct SentinelAnswer {
  int64_t at_ns = 0;
  std::string headline = {};
  std::vector<std::string> reasons = {};  // why not, and what helps
};
std::vector<SentinelAnswer> SentinelAnswers(const Incident& incident);

// Returns a sentence for each watched primary that failed or was replaced: what it is at the end of the logs.
std::vector<std::string> SentinelStates(const Incident& incident);

// Returns an answer for each replica that is without its primary at the end of its log. For logs that tell of no failover.
std::vector<SentinelAnswer> LostPrimaries(const Incident& incident);

}  // namespace norn::scenarios
