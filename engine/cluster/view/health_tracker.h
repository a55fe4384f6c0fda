#pragma once
// HealthTracker: the state of the whole cluster (`cluster_state`) as a Topology shows it, by Valkey's rules.
//
// It keeps two sums up to date, because hundreds of nodes may fail at once and each failure asks for the state: the slots whose owners
// have not failed, and the votes of the nodes that are up.

#include <cstdint>
#include <optional>

#include "engine/base/time.h"
#include "engine/cluster/view/cluster_node.h"

namespace norn::cluster {

class Topology;

enum class StateReason : uint8_t { kNone, kSlotsUncovered, kMinority };

struct ClusterState {
  bool ok = false;
  StateReason reason = StateReason::kNone;
  bool operator==(const ClusterState&) const = default;
};

class HealthTracker {
 public:
  explicit HealthTracker(const Topology& view) : view_(view) {}

  // Call it after changes, and at least every 100 ms. Keeps a primary unwritable for 2 s after the first call, and for
  // clamp(node timeout, 0.5 s, 5 s) after it was in a minority, unless it was elected since. Where leases apply, the latter
  // ends with the next lease, which proves that it was not replaced.
  // `leads`: by a lease, so that it needs no majority in view.
  // `holds_back`: it has just started, and is not to serve yet.
  ClusterState UpdateState(Instant now, bool leads = false, bool holds_back = false);
  const ClusterState& state() const { return state_; }

  // ---- for Topology; the first two are called before `node` changes ----
  void OnHealthChange(const ClusterNode& node, Health health);
  void OnSlotCountChange(const ClusterNode& node, uint32_t slot_count);
  // After a minority a primary waits to hear whether it lost its slots. The voters have just checked that (voter.h, V5), or a
  // TAKEOVER has overruled them.
  void OnElected() { last_minority_.reset(); }
  // The sums are out of date.
  void Invalidate() const { stale_ = true; }

 private:
  friend struct StateFields;
  void Recount();
  ClusterState StateNow(Instant now, bool leads);

  const Topology& view_;
  ClusterState state_;
  std::optional<Instant> first_update_;
  std::optional<Instant> last_minority_;
  mutable bool stale_ = true;
  uint32_t covered_ = 0;
  uint32_t reachable_ = 0;
};

}  // namespace norn::cluster
