#pragma once
// The disruptions of a script (checks/disruption.h), by the names that its steps and clients use.

#include "scenarios/checks/disruption.h"

namespace norn::scenarios::drills {

namespace cost = scenarios::cost;
using scenarios::Costs;
using Deed = Disruption;
using Deeds = Disruptions;

}  // namespace norn::scenarios::drills
