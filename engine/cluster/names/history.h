#pragma once
// How much a node's data is worth when a shard must choose its next primary. Offsets alone do not tell: they are comparable
// only within one primary's reign, and a node that copied nothing yet, or that came from another shard, may show a large one
// (B01). So a history names the reign that its last byte came from, as terms do in Raft:
//
//   reign   the config epoch with which the primary of that stream won its shard. It is read from the data's term history
//           (engine/replication/term_history.h). Raising a config
//           epoch without an election does not begin a reign: the stream goes on. A primary that starts again wins a new one
//           before it writes, since its files may lack what replicas have of the last one (election.h).
//   offset  the position in that stream.
//
// Greater is better: data before none, then the later reign, then the greater offset. Two of one reign whose primaries differ
// (TAKEOVER on both sides of a partition) are compared by offset, for want of anything better.

#include <compare>
#include <cstdint>

#include "engine/replication/offset.h"

namespace norn::cluster {

struct History {
  bool has_data = false;  // false: never completed a sync in this shard (copied_promotions)
  uint64_t reign = 0;
  StreamOffset offset = 0;
  constexpr auto operator<=>(const History&) const = default;
};

// The files from which a node would restart. nodes.conf stores these numbers.
enum class KeptFiles : uint8_t {
  kNone = 0,
  kLeftover = 1,  // the node has neither save points nor an AOF, but has loaded or saved a snapshot
  kCurrent = 2,
};

// What else a node reports about its data (member/shard_recovery.h).
struct DataState {
  bool has_data = false;  // also while a primary gives way, and its History shows none
  bool loading = false;
  bool eligible = false;   // it may stand, and as far as it knows the voters would elect it
  bool never_led = false;  // this process has not requested a lease
  bool keeps_files = false;
  bool disk_stalled = false;  // it takes no writes, or the load makes no progress
  uint64_t won_term = 0;      // of a primary whose data is of an earlier term; otherwise 0
  bool link_broken = false;   // a replica that does not replicate (member/link_watch.h)
  bool keeps_log = false;
  bool files_are_leftover = false;  // with keeps_files: KeptFiles::kLeftover
  uint64_t boot = 0;          // identifies the process; told only in full heartbeats, since 0.7.0
  bool cannot_save = false;   // nodes.conf, so it can cast no vote; since 0.8.0
  bool refuses_sync = false;  // its options leave synchronous replication off; since 0.8.0

  KeptFiles files() const {
    if (!keeps_files) return KeptFiles::kNone;
    return files_are_leftover ? KeptFiles::kLeftover : KeptFiles::kCurrent;
  }
  bool operator==(const DataState&) const = default;
};

}  // namespace norn::cluster
