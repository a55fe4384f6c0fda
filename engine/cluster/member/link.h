#pragma once
// Another member as this node talks with it, and a connection between them.

#include <cstdint>
#include <optional>

#include "engine/base/time.h"
#include "engine/cluster/bus/bus_message.h"
#include "engine/cluster/member/link_table.h"
#include "engine/cluster/member/member_actions.h"
#include "engine/cluster/member/member_facts.h"
#include "engine/cluster/names/node_flags.h"
#include "engine/cluster/view/failure_detector.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::cluster {

// Between attempts to reach a node. A refusal costs nothing, and two of them are evidence (failure_detector.h).
inline constexpr Duration kConnectRetry = Duration::Millis(100);

// As with FailureDetector::Facts, what every message needs is in the first cache line; so it is with Link.
struct alignas(64) Peer {
  const ClusterNode* node = nullptr;  // these two as long as it is a member
  FailureDetector::Facts* facts = nullptr;
  std::optional<LinkId> own = {};  // this node's own link to it
  // This node's claim as it was told in full, and when; 0: not since links broke.
  uint64_t told_claim = 0;
  Instant told_at = {};
  int64_t pong_wall_ms = 0;
  NodeFlags shown_flags = 0;  // of its last header: what it understands
  // Since link() is in use, a full beat went over it: the other end can know who speaks. None is light before: behind an
  // address that is known there may be another node now.
  bool introduced = false;
  bool connecting = false;

  Instant retry_at = {};
  Instant tried_at = {};
  uint32_t gossip_place = 0;  // whom it is told about next
  int64_t ping_sent_wall_ms = 0;
  std::optional<LinkId> incoming = {};  // the link of its own on which it spoke last
  std::optional<LinkId> fallback = {};  // a link of its own, which stands in for a missing `own`
  Instant unlinked_at = {};             // when `own` was lost
  MaybeInstant lease_asked_at = {};     // of a request that it has not answered
  uint64_t boot = 0;                    // of the process that is taken for it; 0: not known

  // Returns the link on which this node asks it.
  std::optional<LinkId> link() const { return own ? own : fallback; }
  void Show(const BusHeader& header) {
    shown_flags = header.flags;
    if ((header.message_flags & message_flag::kExtensions) != 0) {
      shown_flags |= node_flag::kExtensions;
    }
  }
};

struct alignas(64) Link {
  LinkId id;
  Peer* peer = nullptr;  // of `node`, once it was looked up
  bool outgoing = false;
  bool introduced = false;  // incoming: likewise; of Peer::link(), Peer has it
  // Outgoing: whom it was made for (or a provisional name); incoming: who spoke, once known.
  NodeId node = {};

  Instant since = {};
  int64_t created_unix_ms = 0;
  LinkFacts facts = {};
  uint64_t boot = 0;           // of the process at the other end, as its last header told
  bool is_held = false;        // that process may be a clone, and is not listened to
  LeaseStamp last_lease = {};  // the latest request for a lease that came on it
};

}  // namespace norn::cluster
