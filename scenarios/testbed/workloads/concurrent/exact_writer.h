#pragma once
// A writer of an exact run (exact_steps.h). It measures what one step costs a client: how long each write waits, and what is refused.

#include <cstddef>
#include <optional>
#include <string>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

// A writer gives a connection up after this time without a reply. Only a silent host may delay a reply for longer,
// unless StepBounds::holds_writes.
inline constexpr Duration kExactReplyTimeout = Duration::Millis(1200);

// What one step may cost.
struct StepBounds {
  std::string name;  // of the step, for messages
  Instant strikes_at;
  // From the first attempt of a write until one is acknowledged.
  Duration delay_max;
  // False: redirects are the only errors, and only a node that stops, or the deposed primary of a single shard, closes connections.
  bool may_refuse = false;
  std::optional<size_t> stopped_node = std::nullopt;
  bool stops_in_order = false;  // the stopped node gets SIGTERM, and saves before it ends
  bool silences_host = false;   // the stopped node refuses no connection
  bool holds_writes = false;    // a write may wait for its reply for all of delay_max
  bool is_over = false;
};

// Writes until the step is over, without a pause when it strikes. Where all nodes have an endpoint, every other writer uses these. Parks.
void WriteDuringStep(Stage& stage, const StepBounds& bounds, size_t number);

}  // namespace norn::scenarios::workloads
