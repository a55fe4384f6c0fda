#pragma once
// Decides how an endpoint runs the current command of a pipeline. Never parks.

#include <cstdint>
#include <optional>
#include <string_view>

#include "net/endpoint/pipeline.h"

namespace norn::net::endpoint {

inline constexpr std::string_view kCrossSlot =
    "CROSSSLOT Keys in request don't hash to the same slot";

enum class Way : uint8_t {
  kRefused,  // by this node's gates
  kHere,
  // These four run in waves.
  kBySlot,
  kSplit,
  kForward,  // without keys, or with a shard channel
  kPublish,
  kHook,
  kBlock,
  kCrossSlot,
  kHalted,  // a write behind one that has failed (Client::Halt)
  kQueue,
  kWatch,
  kExec,
  kWait,
};

struct Plan {
  Way way = Way::kRefused;
  const CommandSpec* spec = nullptr;
  std::optional<SlotId> slot;
  Hook* hook = nullptr;
};

// Sets the pipeline's spec, and asks the hooks.
Plan MakePlan(Pipeline& pipeline);
// Returns the script that the current command brings, if other nodes may lack it.
std::optional<std::string_view> NewScript(Pipeline& pipeline, const Plan& plan);

}  // namespace norn::net::endpoint
