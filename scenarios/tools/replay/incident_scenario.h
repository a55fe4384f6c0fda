#pragma once
// A recorded incident as a scenario: the same primaries, replicas and timings, and a plan of the faults that nodes went through, so that
// `norn-sim run` plays it again with many seeds, and an edit of the file answers "what if".
//
// Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/trace/recordings/message_clocks.h"
#include "scenarios/testbed/trace/recordings/recorded_node.h"

namespace norn::scenarios {

struct IncidentFault {
  enum class Kind : uint8_t { kEnded, kPaused, kIsolated, kCutOff, kFailover };
  static constexpr int64_t kForGood = INT64_MAX;  // as far as is recorded

  int64_t at_ns = 0;
  int64_t lasts_ns = 0;
  Kind kind{};
  cluster::NodeId node;
  cluster::NodeId other = {};  // of kCutOff
  bool forced = false;         // of kFailover
  bool silent = false;         // of kEnded: no node found its port closed
};

// What happened to the nodes, by time. Times of all nodes are of one clock.
std::vector<IncidentFault> FaultsOf(const std::vector<RecordedNode>& nodes);

struct IncidentScenario {
  std::string text;      // of the file; "": no recording knows a cluster with slots
  int64_t begin_ns = 0;  // of the incident
  // The longest time in which some shard took no writes. nullopt: a recording is missing.
  std::optional<int64_t> outage_ns = {};
  bool outage_ended = true;  // within the recordings
  bool synchronous = false;
};

// `times`: of messages between nodes, by their places in `nodes`, whose clocks it corrects.
IncidentScenario ScenarioOfIncident(std::vector<RecordedNode> nodes, const MessageTimes& times,
                                    const std::string& name);

}  // namespace norn::scenarios
