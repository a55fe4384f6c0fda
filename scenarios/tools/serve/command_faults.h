#pragma once
// The faults of a sweep. Each strikes one command of a test, which is named by its number among those that Relay lists.

#include <array>
#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "scenarios/tools/serve/traps.h"

namespace norn::scenarios {

struct CommandFault {
  std::string_view name;
  std::string_view doc;
  Trap::Action action;
  bool kills;
};

inline constexpr std::array<CommandFault, 4> kCommandFaults = {{
    {"drop-reply", "the reply is dropped", Trap::Action::kCutReply, false},
    {"drop-request", "the request is dropped", Trap::Action::kCutRequest, false},
    {"kill-before", "the primary fails just before", Trap::Action::kBefore, true},
    {"kill-after", "the primary fails just after", Trap::Action::kCutReply, true},
}};

// Returns the trap for a point such as "3:drop-reply". A primary that fails is back, as a replica if it `has_replicas`, before its client
// goes on. InvalidArgument: what to write.
absl::StatusOr<Trap> TrapAt(std::string_view point, bool has_replicas);

}  // namespace norn::scenarios
