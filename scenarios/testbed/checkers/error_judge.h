#pragma once
// The check errors_justified: a node may refuse a command only for a cause that the simulator knows to be there.
//
// An error's code (OOM, MISCONF, NOPERM ...) names its cause. The caller knows the truth, such as how full a node or its disk is, and
// allows a code for as long as its cause lasts.

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "scenarios/testbed/spec/checks.h"

namespace norn::scenarios {

// Returns the first word of an error reply, given without its dash.
std::string_view ErrorCode(std::string_view error);
// Returns whether the code is about the state of the node or the client's rights, and not about the command or its data.
bool IsRefusalCode(std::string_view code);

class ErrorJudge {
 public:
  // `tally` outlives it.
  explicit ErrorJudge(CheckTally& tally) : tally_(tally) {}

  // Says whether the cause of `code` is there on that node from now on. At first none is.
  void SetCause(size_t node, std::string_view code, bool is_there);
  // Counts an error reply, and fails the check if its cause is not there.
  void Judge(size_t node, std::string_view error, int64_t now_ns);

 private:
  CheckTally& tally_;
  std::set<std::pair<size_t, std::string>> causes_;
};

}  // namespace norn::scenarios
