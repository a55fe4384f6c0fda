#pragma once
// The levels of norn's bus. A node shows its level in every header (BusHeader::norn_level); Valkey and Redis show 0.
//
// A release that changes what nodes say to each other raises kNornLevel, and names the new level here. Each use of the change looks
// at the lowest level of all nodes that it concerns.

#include <cstdint>

namespace norn::cluster {

// The level of 0.7.0. The bus refuses a norn node below it (net/cluster/bus_links.h). A lower level in nodes.conf or in a recording
// stands for this one.
inline constexpr uint16_t kOldestNornLevel = 6;
// From 0.8.0 on, a header names the sender's process, and no refusal extends a lease.
inline constexpr uint16_t kProcessIdsLevel = 7;
// From 0.8.0 on, a replica without data is told which slots of its shard are open.
inline constexpr uint16_t kImportedSlotsLevel = 7;
// The level of this release.
inline constexpr uint16_t kNornLevel = kProcessIdsLevel;

}  // namespace norn::cluster
