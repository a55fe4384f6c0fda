#pragma once
// The reader of errors of release 0.6.0, which knows exceptions at the start of a line, and pytest's short reports. Files of accepted
// findings store its names, so its rules must not change. New forms belong in runner_output.cc.

#include <cstddef>
#include <functional>
#include <span>
#include <string>

namespace norn::scenarios::suite {

// Tells whether a line of output also appears when the program passes.
using IsHarmless = std::function<bool(const std::string& line)>;

struct BasicError {
  std::string name;  // "": the output names no error
  size_t line = 0;   // the index of the error's line, or else of the last line
};

// Requires: `lines` is not empty, and has no blank line.
BasicError ReadBasicError(std::span<const std::string> lines, const IsHarmless& is_harmless);

}  // namespace norn::scenarios::suite
