#include "scenarios/testbed/checkers/error_judge.h"

#include <fmt/format.h>

#include <algorithm>

namespace norn::scenarios {

std::string_view ErrorCode(std::string_view error) {
  return error.substr(0, error.find_first_of(" \r"));
}

bool IsRefusalCode(std::string_view code) {
  constexpr std::string_view kCodes[] = {
      "OOM",      "MISCONF", "NOREPLICAS", "CLUSTERDOWN", "NOPERM",   "NOAUTH", "WRONGPASS",
      "READONLY", "LOADING", "MASTERDOWN", "BUSY",        "TRYAGAIN", "NOTRUN"};
  return std::ranges::find(kCodes, code) != std::end(kCodes);
}

void ErrorJudge::SetCause(size_t node, std::string_view code, bool is_there) {
  if (is_there) {
    causes_.emplace(node, code);
  } else {
    causes_.erase({node, std::string(code)});
  }
}

void ErrorJudge::Judge(size_t node, std::string_view error, int64_t now_ns) {
  ++tally_.examined;
  if (causes_.contains({node, std::string(ErrorCode(error))})) return;
  tally_.Fail(fmt::format("at {:.6f} s node{} replied without a cause: {}",
                          static_cast<double>(now_ns) / 1e9, node, error));
}

}  // namespace norn::scenarios
