#pragma once
// Reads from the output of a failed run how it failed. It knows the ways in which common runtimes and test runners print exceptions.

#include <cstddef>
#include <string>
#include <string_view>

#include "scenarios/tools/serve/runner_output.h"

namespace norn::scenarios::suite {

inline constexpr std::string_view kNoEnd = "no end";

struct ProgramError {
  static constexpr size_t kNameBytesMax = kErrorNameBytesMax;
  static constexpr size_t kExcerptBytesMax = 4000;
  static constexpr size_t kFailedTestBytesMax = 500;

  // The same in each run: a ReportedError::name, kNoEnd, or "exit code 7".
  std::string name;
  // The lines around the error, or the last ones: UTF-8 without control characters, each line ended.
  std::string excerpt;
  // The number of lines of the excerpt that follow the error's line.
  size_t lines_after = 0;
  // Whether any assertion failed, including one that quotes a client's error.
  bool has_assertion = false;
  // One line, "NAME: MESSAGE", or either part if the output has only that. "": it has neither.
  std::string failed_test = {};

  // Returns the error's line of the excerpt, with at most these numbers of lines before and after it.
  std::string ShortExcerpt(size_t before_max, size_t after_max) const;
};

// An error that `passing_output` has too is not the cause.
ProgramError ReadProgramError(std::string_view output, int exit_code,
                              std::string_view passing_output);

// The last lines that are not blank, in the form of an excerpt.
std::string OutputTail(std::string_view output, size_t lines_max);

}  // namespace norn::scenarios::suite
