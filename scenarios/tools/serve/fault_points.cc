#include "scenarios/tools/serve/fault_points.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/number.h"
#include "engine/base/words.h"

namespace norn::scenarios {

const CommandFault* FindCommandFault(std::string_view name) {
  const auto* const row = std::ranges::find(kCommandFaults, Lower(name), &CommandFault::name);
  return row == kCommandFaults.end() ? nullptr : row;
}

std::string CommandFaultNames() {
  std::string names;
  for (const CommandFault& fault : kCommandFaults)
    names.append(names.empty() ? "" : ", ").append(fault.name);
  return names;
}

std::string FaultPoint::Text() const { return fmt::format("{}:{}", number, fault->name); }

absl::StatusOr<FaultPoint> FaultPoint::Parse(std::string_view text) {
  const size_t colon = text.find(':');
  const FaultPoint point{ParseUint64(text.substr(0, colon)).value_or(0),
                         FindCommandFault(text.substr(colon + 1))};
  if (point.number != 0 && point.fault != nullptr) return point;
  return absl::InvalidArgumentError(
      "a fault is the number of a command and a kind, as in 3:drop-reply; the kinds are " +
      CommandFaultNames());
}

}  // namespace norn::scenarios
