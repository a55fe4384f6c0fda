#pragma once
// The faults and operator actions of a run, and what each may cost. Whatever no cost explains is a failure.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "engine/base/time.h"
#include "engine/cluster/names/node_id.h"
#include "engine/cluster/names/slot_set.h"

namespace norn::scenarios {

using Costs = uint32_t;

namespace cost {
inline constexpr Costs kNothing = 0;
inline constexpr Costs kOutage = 1U << 0;      // refusals, while it lasts and a moment longer
inline constexpr Costs kMending = 1U << 1;     // refusals, until an operator follows the manual
inline constexpr Costs kAway = 1U << 2;        // the node may be replaced without its last writes
inline constexpr Costs kStop = 1U << 3;        // the node ends in order
inline constexpr Costs kCopy = 1U << 4;        // the node's copy
inline constexpr Costs kOlderCopy = 1U << 5;   // what the node's files lack
inline constexpr Costs kUnsynced = 1U << 6;    // kOlderCopy is the unsynced end of its AOF
inline constexpr Costs kOverrules = 1U << 7;   // what the node lacks; with a promise, if kWarned
inline constexpr Costs kWarned = 1U << 8;      // the reply said that writes may be lost
inline constexpr Costs kKeys = 1U << 9;        // all that the node's shard holds
inline constexpr Costs kPromise = 1U << 10;    // the promise of synchronous replication
inline constexpr Costs kFiles = 1U << 11;      // the node's files may no longer hold its data
inline constexpr Costs kRoles = 1U << 12;      // outside a cluster: a restart undoes the roles
inline constexpr Costs kVote = 1U << 13;       // the node's vote, so perhaps the majority
inline constexpr Costs kRuin = 1U << 14;       // anything but a crash
inline constexpr Costs kFault = 1U << 15;      // it hits one node, which the others can do without
inline constexpr Costs kDataId = 1U << 16;     // the node's place in the in-sync set
inline constexpr Costs kHandOver = 1U << 17;   // nothing, unless another action meets it
inline constexpr Costs kSlow = 1U << 18;       // the node's replies are late
inline constexpr Costs kNoWait = 1U << 19;     // it takes over without its primary's last writes
inline constexpr Costs kDeath = 1U << 20;      // what the node had run and not answered
inline constexpr Costs kCorrupt = 1U << 21;    // values may change in the node's files
inline constexpr Costs kOldDataId = 1U << 22;  // the node vouches for files that were put back
inline constexpr Costs kHung = 1U << 23;  // its disk has hung for so long that it counts as down
inline constexpr Costs kLoadDeath = 1U << 24;  // it has died in a load, so no node need wait for it
inline constexpr Costs kApart = 1U << 25;      // the writes of a forgotten node that is cut off
inline constexpr Costs kRefuses = 1U << 26;    // its live host refuses connections for a second
inline constexpr Costs kFalseClose = 1U << 27;  // a proxy shows others an orderly end of its links

// The others can do without the node, and the true state shows that it is gone.
inline constexpr Costs kAbsence = kOutage | kAway | kFault;
// The node answers late or not always, so the others may or may not replace it.
inline constexpr Costs kLate = kOutage | kAway | kSlow;
// These may shorten a list within a term, or bring an earlier term's data back.
inline constexpr Costs kBreaksTerms = kKeys | kMending | kOverrules | kPromise | kRuin;

// These outlast their disruption: until an operator has repaired the cluster, and for good.
inline constexpr Costs kUntilRepaired = kMending | kVote;
inline constexpr Costs kPermanent = kRuin | kCorrupt | kFiles | kRoles;
}  // namespace cost

// A manual failover ends by then, one way or the other (cluster-manual-failover-timeout).
inline constexpr Duration kManualFailoverMax = Duration::Seconds(6);

// A fault or an action at one node.
struct Disruption {
  size_t node = 0;
  Costs costs = cost::kNothing;
  Instant began = {};
  Instant ended = Instant::Never();
  bool led = true;                     // the node may have been a primary when it began
  cluster::ClusterShardId shard = {};  // of the node, at that time
  Instant repaired = Instant::Never();
  // The slots whose writes kKeys and kRuin may cost.
  cluster::SlotRange slots = {SlotId{0}, SlotId{UINT16_MAX}};
  bool is_recovery =
      false;  // with kWarned: the node has given itself the order (Y8 of shard_recovery.h)

  bool Touches(SlotId slot) const {
    return slots.first.value <= slot.value && slot.value <= slots.last.value;
  }
  bool Has(Costs any) const { return (costs & any) != 0; }
  bool Overlaps(Costs any, Instant from, Instant to = Instant::Never()) const {
    return Has(any) && ended >= from && began <= to;
  }
  // Tells whether one of these costs has applied at some moment since then.
  bool AppliesSince(Costs any, Instant since) const {
    return Overlaps(any, since) || Has(any & cost::kPermanent) ||
           (Has(any & cost::kUntilRepaired) && repaired >= since);
  }
};

// References stay valid while it grows.
using Disruptions = std::deque<Disruption>;

inline bool AnyAppliesSince(const Disruptions& disruptions, Costs any, Instant since) {
  return std::ranges::any_of(disruptions,
                             [&](const Disruption& one) { return one.AppliesSince(any, since); });
}

inline bool HappenedAt(const Disruptions& disruptions, size_t node, Costs any, Instant from,
                       Instant to = Instant::Never()) {
  return std::ranges::any_of(disruptions, [&](const Disruption& one) {
    return one.node == node && one.Overlaps(any, from, to);
  });
}

}  // namespace norn::scenarios
