#pragma once
// What norn nodes say to each other, or write down, that an older release does not know, and since when. A node shows its level in
// every message (BusHeader::norn_level); a feature is used with those, and among those, who show the level that brought it.
//
// To add one: a row here, which raises kNornLevel, and a look at the lowest level of all whom it concerns wherever it is used.

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace norn::cluster {

enum class Feature : uint8_t {
  kBallots,  // votes for one shard, leases, light heartbeats, slots that move in one piece
  kVoterTables,  // who votes is agreed on; a source tells the target again which slots it gave (GivenSlots)
  kPatientTables,  // who failed lately keeps its votes (W7 of voter_change.h)
  kSyncSets,       // voters store in-sync sets (sync_keeper.h); witnesses vote
  kLaterClaims,    // replicas are told which slots left their shard (T9 of topology.h)
  kOrdersForSets,  // a replica takes one SETSLOT for a set of slots (net/migration/told_slots.h)
  kRecovery,  // heartbeats have a DataState, a node is on the bus while it loads, and voters send LastReport
  kShortTimeouts,  // a lease request tells its length, and a busy node sends SignOfLife
  kProcessIds,     // a header names the sender's process, and no refusal extends its lease
};

struct FeatureRow {
  Feature feature;
  uint16_t level;
  std::string_view release;
};

inline constexpr std::array kFeatures = {
    FeatureRow{Feature::kBallots, 1, "0.1.0"},
    FeatureRow{Feature::kVoterTables, 2, "0.2.0"},
    FeatureRow{Feature::kPatientTables, 3, "0.3.0"},
    FeatureRow{Feature::kSyncSets, 3, "0.3.0"},
    FeatureRow{Feature::kLaterClaims, 3, "0.3.0"},
    FeatureRow{Feature::kOrdersForSets, 4, "0.5.0"},
    FeatureRow{Feature::kRecovery, 5, "0.6.0"},
    FeatureRow{Feature::kShortTimeouts, 6, "0.7.0"},
    FeatureRow{Feature::kProcessIds, 7, "0.8.0"},
};

constexpr uint16_t LevelOf(Feature feature) {
  return kFeatures[static_cast<size_t>(feature)].level;
}

// This release's.
inline constexpr uint16_t kNornLevel = kFeatures.back().level;

// By Feature, and levels never fall.
static_assert(std::ranges::is_sorted(kFeatures, {}, &FeatureRow::level));
static_assert(kFeatures.back().feature == Feature::kProcessIds);

}  // namespace norn::cluster
