#pragma once
// The file of findings for which a sweep does not fail. It has one on each line, and comments:
//
//   # Counters may be off after a failover.
//   lost reply | INCR visits:* | AssertionError
//   outage | any | surfaced
//
// A line has no command number, value or port, so it stays true when tests are added or reordered.

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace norn::scenarios::suite {

// The word for all errors that only surfaced.
inline constexpr std::string_view kSurfacedWord = "surfaced";

struct FindingKey {
  std::string outcome;  // CommandFault::outcome
  std::string pattern;  // CommandPatterns::Of
  std::string error;    // ProgramError::name, or kSurfacedWord

  std::string Text() const;
  // Whether each field is "any" or that of `finding`, whatever the case.
  bool Accepts(const FindingKey& finding) const;
};

// InvalidArgument: the line, and what is wrong with it.
absl::StatusOr<std::vector<FindingKey>> ParseAcceptedFindings(std::string_view bytes);

}  // namespace norn::scenarios::suite
