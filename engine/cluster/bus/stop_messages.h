#pragma once
// What a node that is told to stop says to the other norn nodes, and their answers (member/planned_stop.h), as values and as bodies
// of BusType::kNorn.
//
// Both are safe to lose and repeat. A later version may append fields.

#include "engine/base/time.h"
#include "engine/cluster/names/node_id.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace norn::cluster {

struct StopNotice {
  uint64_t round = 0;     // rises when earlier answers no longer count; 0: the stop is called off
  Duration left = {};     // until the sender stops waiting; whole milliseconds
  NodeId successor = {};  // the replica that is to take over; may be empty

  bool operator==(const StopNotice&) const = default;
};

// Whether a replica can take over from its primary. The numbers are the protocol's.
enum class Readiness : uint8_t { kNever = 0, kNotYet = 1, kReady = 2 };

struct StopAnswer {
  uint64_t round = 0;
  bool needed = false;  // the node that stops should wait
  Readiness readiness = Readiness::kNever;

  bool operator==(const StopAnswer&) const = default;
};

using StopMessage = std::variant<StopNotice, StopAnswer>;

std::string EncodeStopMessage(const StopMessage& message);
// Returns nullopt if the payload is malformed or of another kind.
std::optional<StopMessage> DecodeStopMessage(std::string_view payload);

}  // namespace norn::cluster
