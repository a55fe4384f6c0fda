#pragma once
// The clocks of nodes differ, by a zone of hours too. An effect is never before its cause: a vote not before it was asked for, news of a
// failure not before the verdict. Each such pair of events bounds how far one clock may be ahead of another; from both sides, closely.

#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {

// Puts all events on the clock of one node, as far as clocks contradict each other, and says by how much in Node::clock_ahead_ns.
// Clocks that agree within what messages take are left alone. Requires: the events are in order.
void AlignClocks(Incident& incident);

}  // namespace norn::scenarios
