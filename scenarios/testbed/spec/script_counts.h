#pragma once
// What a run of the drill `script` counts beside its checks: a green run is worth little if its steps did nothing, or all was excused.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace norn::scenarios {

struct ScriptCounts {
  using ByName = std::map<std::string, uint64_t>;

  ByName excuses;  // how often each was needed
  ByName steps;    // by their verb
  ByName
      idle_steps;  // those of them that had no effect: left out, refused, or unfit for the moment
  std::string figures;  // of a fleet, for the seed's line: " NAME=VALUE" for each
  // Those that a step with '#' has counted, one line each: "node1 sends bus ballot-vote".
  std::vector<std::string> protocol_steps = {};
  // The steps and faults as they were carried out, each with its time.
  std::vector<std::string> performed = {};

  bool operator==(const ScriptCounts&) const = default;
};

}  // namespace norn::scenarios
