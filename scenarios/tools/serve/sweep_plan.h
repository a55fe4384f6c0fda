#pragma once
// Decides where a sweep puts its faults, from two runs of the program without any.

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/serve/fault_points.h"

namespace norn::scenarios::suite {

// Names a command so that the name is the same in each run: `SET job:4f8d-17:lock 99 NX` has the pattern `SET job:*:lock`.
class CommandPatterns {
 public:
  // A word of a key that only one of the runs has is taken to be random.
  CommandPatterns(std::span<const SentCommand> first, std::span<const SentCommand> second);

  // Printable ASCII without '|'.
  std::string Of(const SentCommand& command) const;

 private:
  std::string OfSegment(std::string_view segment) const;

  std::set<std::string, std::less<>> constant_words_;
};

// The numbers of the commands that a test sent itself, and not its fixtures.
struct CommandRange {
  uint64_t first = 1;
  uint64_t last = UINT64_MAX;
};

struct PointFilter {
  std::vector<std::string> faults = {};  // names; none: all
  std::vector<std::string> skip = {};    // globs of commands
  uint64_t sample = UINT64_MAX;          // commands of each pattern
  CommandRange range = {};
  bool replies_await_replicas = false;
};

struct PlannedPoints {
  // By fault, then by command: parallel jobs that take turns get equal shares of the slow faults.
  std::vector<FaultPoint> points;
  size_t skipped_commands = 0;
};

PlannedPoints PlanPoints(std::span<const SentCommand> commands, const CommandPatterns& patterns,
                         const PointFilter& filter);

}  // namespace norn::scenarios::suite
