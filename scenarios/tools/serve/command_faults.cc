#include "scenarios/tools/serve/command_faults.h"

#include <algorithm>
#include <string>

#include "engine/base/number.h"

namespace norn::scenarios {

absl::StatusOr<Trap> TrapAt(std::string_view point, bool has_replicas) {
  const size_t colon = point.find(':');
  const uint64_t number = ParseUint64(point.substr(0, colon)).value_or(0);
  const auto fault =
      std::ranges::find(kCommandFaults, point.substr(colon + 1), &CommandFault::name);
  if (number == 0 || fault == kCommandFaults.end()) {
    return absl::InvalidArgumentError(
        "a fault is the number of a command and drop-reply, drop-request, kill-before or "
        "kill-after: 3:drop-reply");
  }
  Trap trap;
  trap.said = "fault " + std::string(point);
  trap.number = number;
  trap.action = fault->action;
  if (!fault->kills) return trap;
  trap.orders = {{"kill", "this"}, {"restart", "this"}, {"wait", "settled"}};
  if (has_replicas) trap.orders.insert(trap.orders.begin() + 1, OrderWords{"wait", "settled"});
  return trap;
}

}  // namespace norn::scenarios
