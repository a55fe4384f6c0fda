#pragma once
// What a controller knows when it decides: its own view of each node, what the node reports, and what the operator wants.
//
// Plain data.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/slot_set.h"
#include "engine/base/time.h"

namespace norn::elastic {

// With fewer voters, one of them is a majority or is needed for one, so its loss stops the cluster.
inline constexpr uint32_t kVotersMin = 3;

// An amount of the two things that a shard runs out of.
struct Use {
  double bytes = 0;
  double load = 0;  // in busy threads

  Use operator+(const Use& other) const { return {bytes + other.bytes, load + other.load}; }
  Use operator-(const Use& other) const { return {bytes - other.bytes, load - other.load}; }
  Use operator*(double factor) const { return {bytes * factor, load * factor}; }
  bool FitsIn(const Use& room) const { return bytes <= room.bytes && load <= room.load; }
  // Returns the greater of its two shares of `whole`.
  double ShareOf(const Use& whole) const {
    return std::max(bytes / whole.bytes, load / whole.load);
  }
  bool operator==(const Use&) const = default;
};

// Only the proportions between the slots of one node count.
struct SlotWeight {
  SlotId slot;
  uint64_t bytes = 0;
  uint64_t cost = 0;
  bool operator==(const SlotWeight&) const = default;
};

// What a node without data is for.
enum class Duty : uint8_t {
  kNone,
  kWitness,  // appointed by a controller
  kRetired,  // about to be released: it refuses every role (F1 of fleet.h)
  kFixed,    // cluster-witness or endpoint-only
};

// What a node says of itself.
struct Report {
  uint64_t ticket = 0;       // a step must name that of the node's latest report
  bool enabled = true;       // it has elastic-shards
  std::string zone = {};     // empty: not known
  std::string host = {};     // likewise
  std::string primary = {};  // empty: it is one
  std::vector<SlotRange> slots = {};
  Duty duty = Duty::kNone;
  std::string retired_at = {};  // the version of the provider's set
  bool restarted = false;       // since it retired
  bool has_keys = false;
  bool manual = false;  // an operator changed its role or its slots lately

  uint64_t offset = 0;   // in its shard's stream
  bool in_step = false;  // a replica that has its copy and follows the stream
  bool may_lead = true;
  bool failing_over = false;
  bool lacks_data = false;  // a primary that may not have its shard's writes, and so does not serve

  bool moving = false;                    // slots are on their way from or to it
  std::optional<SlotId> open_slot = {};   // that an operator moves key by key
  std::vector<std::string> targets = {};  // of those that leave
  uint32_t slots_leaving = 0;
  uint32_t slots_copied = 0;  // of those
  std::string setback =
      {};  // why it pauses after a move or failover that failed; empty: it does not

  // Why it refuses writes, or would as a primary, as the rest of a sentence about it; empty: it does not.
  std::string write_refusal = {};

  Use used = {};
  Use limit = {};           // no bytes: it has no limit
  bool load_known = false;  // else the load is from before its slots changed
  double rise_bytes_per_s = 0;
  // On request, once they are measured; ascending, and without slots that weigh nothing.
  std::optional<std::vector<SlotWeight>> weights = {};
  // Some keys of the slot with the most bytes, and of that with the greatest cost.
  std::vector<std::string> largest_keys = {};
  std::vector<std::string> busiest_keys = {};

  bool operator==(const Report&) const = default;
};

struct NodeFacts {
  std::string id = {};
  std::string name = {};                // for people; never empty
  std::optional<uint32_t> number = {};  // in the provider's set
  std::string zone = {};                // empty: not known
  std::string host = {};                // likewise

  // In the controller's view.
  std::string primary = {};
  uint32_t slot_count = 0;
  bool votes = false;
  bool witness = false;
  bool endpoint_only = false;
  std::optional<Duration> away = {};  // since the voters found that it has failed

  std::optional<Report> report = {};
  std::string silence = {};  // without a report: why, as the rest of a sentence about the node
  bool outdated = false;     // its release has no controller
};

struct Goals {
  uint32_t least = 1;
  uint32_t most = 1;
  uint32_t replicas = 0;
  uint32_t nodes_least = 0;  // in the provider's set
  double grow_memory = 1;    // share of the limit
  double grow_busy = 1;      // likewise; 1: never
  Duration shrink_after = {};
  Duration replace_after = {};
  bool paused = false;
  std::vector<std::string> drain = {};  // names or ids

  bool operator==(const Goals&) const = default;
};

struct FleetFacts {
  uint32_t size = 0;
  std::string version = {};
  bool refuses = false;  // the last change of the size failed
};

struct Survey {
  Instant now = {};
  Goals goals = {};
  std::vector<NodeFacts> nodes = {};
  std::optional<FleetFacts> fleet = {};  // nullopt: there is no provider, or it does not answer
};

inline uint32_t CountSlots(const std::vector<SlotRange>& ranges) {
  uint32_t count = 0;
  for (const SlotRange& range : ranges) count += range.last.value - range.first.value + 1u;
  return count;
}

}  // namespace norn::elastic
