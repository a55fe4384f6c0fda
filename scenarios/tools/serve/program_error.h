#pragma once
// Reads from the output of a failed run how it failed. It knows the ways in which common runtimes and test runners print exceptions.

#include <cstddef>
#include <string>
#include <string_view>

namespace norn::scenarios::suite {

inline constexpr std::string_view kConnectionError = "connection error";
inline constexpr std::string_view kUncommittedError = "UNCOMMITTED";
inline constexpr std::string_view kNoEnd = "no end";

struct ProgramError {
  static constexpr size_t kNameBytesMax = 80;
  static constexpr size_t kExcerptBytesMax = 4000;

  // The same in each run: one of the above, the type of an exception, or "exit code 7".
  std::string name;
  // The lines around the error, or the last ones: UTF-8 without control characters, each line ended.
  std::string excerpt;
};

// An error that `passing_output` has too is not the cause.
ProgramError ReadProgramError(std::string_view output, int exit_code,
                              std::string_view passing_output);

// The last lines that are not blank, in the form of an excerpt.
std::string OutputTail(std::string_view output, size_t lines_max);

}  // namespace norn::scenarios::suite
