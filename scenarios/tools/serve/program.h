#pragma once
// The program that a served cluster is for: the cluster lives as long as it runs.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "scenarios/tools/serve/sweep_plan.h"

namespace norn::scenarios::suite {

// Where the cluster listens.
struct Addresses {
  std::vector<std::string> variables;  // NAME=VALUE
  std::string json;                    // one line
};

struct ProgramEnd {
  int code = 0;  // as a shell has it
  bool timed_out = false;
  std::string output = {};  // its last MiB at least, if it is captured
  CommandRange range = {};
};

class Program {
 public:
  virtual ~Program() = default;

  // It may be started again after its end.
  virtual absl::Status Start(const Addresses& addresses) = 0;
  // Does not wait. Nullopt: it still runs.
  virtual std::optional<ProgramEnd> Poll() = 0;
  // Ends it. Requires: it runs.
  virtual ProgramEnd Stop() = 0;
  // Whether it ends by itself at the time limit.
  virtual bool limits_itself() const { return false; }
};

// A command line that shares this process's input and output.
std::unique_ptr<Program> ForegroundProgram(std::string line);

// A command line without input, whose output is captured. Its process group is killed when it ends, and when this process dies.
std::unique_ptr<Program> CapturedProgram(std::string line);

// The test runner that started this process. For each run it reads Addresses::json from this process's output, runs its test, and
// writes one line: the exit code or "timeout", the first and the last number of the CommandRange, and the output as QuoteWord has it.
std::unique_ptr<Program> DrivingProgram();

}  // namespace norn::scenarios::suite
