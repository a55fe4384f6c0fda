#pragma once
// Reads from a test runner's output which test has failed, and with what message.

#include <cstddef>
#include <optional>
#include <span>
#include <string>

namespace norn::scenarios::suite {

// Each is one line, and "" if the output does not have it.
struct FailedTest {
  std::string name;
  std::string message;
};

// Returns the test that the error at `lines[at]` has failed. `lines` has no blank lines.
FailedTest TestOfErrorAt(std::span<const std::string> lines, size_t at);

// Returns the first test that the runner reports as failed, for output in which no error has a known form.
std::optional<FailedTest> FirstFailedTest(std::span<const std::string> lines);

}  // namespace norn::scenarios::suite
