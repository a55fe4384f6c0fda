#pragma once
// One seed of a cluster story: what really happened to each node, and what the nodes logged and recorded meanwhile.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/testbed/checkers/history/timeline.h"
#include "scenarios/testbed/nodes/server.h"
#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/testbed/trace/recordings/replay.h"

namespace norn::scenarios {

struct TrueRun {
  // The wall clock of simulated machines when the world begins.
  static constexpr int64_t kWallNs = 1'700'000'000'000'000'000;
  static constexpr size_t kNoNode = SIZE_MAX;

  struct Line {
    int64_t at_ns = 0;  // of the world, as all times here
    std::string text;
  };
  struct Node {
    std::string name;
    std::string ip = {};
    std::vector<Line> log = {};
    std::vector<RecordedFile> recordings = {};
    std::vector<Timeline::Span> spans = {};  // of all tracks, in the order of their beginnings
  };

  std::vector<Node> nodes;
  uint64_t seed = 0;
  int64_t end_ns = 0;
  int64_t writes_lost = -1;   // acknowledged ones; -1: not counted
  bool wrong_clocks = false;  // a fault changed a clock: recordings have other times
  // The first of the story's own checks that failed, and its message; "": all passed.
  std::string failed_check;
  std::string message;

  // Returns what the node was at that time; the value is "" before its first span.
  const Timeline::State& StateOf(size_t node, Timeline::Track track, int64_t at_ns) const;
  // Returns the node that it followed at that time, or kNoNode.
  size_t PrimaryOf(size_t node, int64_t at_ns) const;
  // Returns the id that it had at that time, or "".
  std::string IdOf(size_t node, int64_t at_ns) const;
  // Returns the node that had this id at some time, or kNoNode.
  size_t NodeOfId(std::string_view id) const;
  // Returns the node that had this id at that time, or kNoNode.
  size_t NodeOfId(std::string_view id, int64_t at_ns) const;
  // Returns when the node got the role that it had at that time.
  int64_t RoleBegan(size_t node, int64_t at_ns) const;
};

// Plays the seed. Requires: the scenario has a cluster.
TrueRun PlayTrueRun(const Scenario& scenario, const ServerFactory& servers, uint64_t seed);

}  // namespace norn::scenarios
