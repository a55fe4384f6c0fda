#pragma once
// Finds the steps of whatever protocols the nodes run. A protocol step is an event of the world in which one node
//
//   - logs a line;
//   - changes what its nodes.conf must hold, or finishes saving that;
//   - or sends a message that message_tap.h names, of a kind that it has sent less than twice so far.
//
// It only reads, so a run is the same up to the step at which a fault strikes.

#include <cstddef>
#include <optional>

#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {

// Waits for the protocol step with that number, counted from 1 and from now on, and returns the node that took it. Adds each step to
// ScriptCounts::protocol_steps. Nullopt: the deadline came before, or `is_over` became true.
std::optional<size_t> AwaitProtocolStep(Site& site, size_t number, Instant deadline,
                                        const bool& is_over);

}  // namespace norn::scenarios::workloads
