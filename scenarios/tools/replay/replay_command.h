#pragma once
// `norn-sim replay`: runs the recordings of real nodes again, and says whether they decide the same.

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace norn::scenarios {

class ReplayCommand {
 public:
  // Adds the subcommand. This must outlive the parsing.
  CLI::App* AddTo(CLI::App& app);
  // The exit code: 0, 1 (a node decided something else), 2 (there is nothing to read, or it cannot be read). With --exit-code also 3
  // (the scenario has another outcome than the incident) and 4 (that is not known).
  int Run() const;

 private:
  std::vector<std::string> folders_;
  std::string scenario_;  // the file to write; "": none
  bool exit_code_ = false;
};

}  // namespace norn::scenarios
