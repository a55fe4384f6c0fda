#pragma once
// What a controller does after one survey, and what it tells the operator.
//
// Plain data.

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/slot_set.h"

namespace norn::elastic {

struct Gift {
  std::string target;
  SlotSet slots;
  bool operator==(const Gift&) const = default;
};

// An order to one node, which checks it against what it knows itself (net/services/elastic/agent.h).
struct Step {
  enum class Kind : uint8_t {
    kFollow,   // an empty node becomes a replica of `primary`
    kLeave,    // a replica of `primary` becomes an empty node
    kPromote,  // a replica takes over from `primary`, once it has reached `offset`
    kGive,     // a primary moves slots
    kWitness,  // an empty node votes
    kRetire,   // an empty node refuses roles, as of `version`
    kFree,     // a witness or a retired node becomes an empty node
  };

  Kind kind = Kind::kFree;
  std::string node = {};
  std::string primary = {};
  uint64_t offset = 0;
  std::vector<Gift> gifts = {};
  std::string version = {};
  std::string text = {};  // what and why, for people; it is not sent

  bool operator==(const Step&) const = default;
};

// Of several that apply, the last is shown.
enum class State : uint8_t {
  kSteady,
  kWaiting,
  kBalancing,
  kShrinking,
  kGrowing,
  kHealing,
  kPaused
};

inline std::string_view NameOf(State state) {
  constexpr std::array<std::string_view, 7> kNames = {
      "steady", "waiting", "balancing", "shrinking", "growing", "healing", "paused"};
  return kNames.at(static_cast<size_t>(state));
}

struct Figures {
  uint32_t shards = 0;
  uint32_t shards_wanted = 0;
  uint32_t replicas_missing = 0;
  uint32_t nodes = 0;  // that are up and may have roles
  uint32_t nodes_wanted = 0;
  uint32_t nodes_spare = 0;
  uint32_t memory_percent = 0;    // of the fullest shard's limit
  uint32_t busy_percent = 0;      // of the busiest shard's threads
  uint32_t capacity_percent = 0;  // of what the most shards take before they would have to grow
  uint32_t slots_moving = 0;
  uint32_t slots_copied = 0;
  std::optional<SlotId> hot_slot = {};
  std::vector<std::string> hot_keys = {};
  std::vector<std::string> draining = {};  // names of drained nodes that still have a role
};

struct Plan {
  struct Forget {
    std::string node;
    std::string text;
  };
  struct Resize {
    uint32_t size = 0;
    std::string text;
  };

  State state = State::kSteady;
  std::string reason = {};
  std::vector<Step> steps = {};  // at most one for a node
  std::vector<Forget> forget = {};
  std::optional<Resize> resize = {};
  std::set<std::string> weigh = {};  // nodes whose next reports should have weights
  Figures figures = {};

  bool acts() const { return !steps.empty() || !forget.empty() || resize.has_value(); }
};

}  // namespace norn::elastic
