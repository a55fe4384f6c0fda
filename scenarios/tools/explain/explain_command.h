#pragma once
// `norn-sim explain`: reads the files, prints what they tell, and draws it.

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace norn::scenarios {

class ExplainCommand {
 public:
  CLI::App* AddTo(CLI::App& app);
  // Returns the exit code: 2 where a file could not be read, or is no log; otherwise 0, or what --exit-code asks for.
  int Run() const;

 private:
  std::vector<std::string> paths_;
  std::string report_;
  std::string from_;
  std::string to_;
  bool json_ = false;
  bool exit_code_ = false;
};

}  // namespace norn::scenarios
