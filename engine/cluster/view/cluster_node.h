#pragma once
// What a view (topology.h) keeps of one node, and the claims that change it.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <algorithm>
#include "engine/base/time.h"
#include "engine/cluster/names/history.h"
#include "engine/cluster/names/node_id.h"
#include "engine/cluster/names/slot_set.h"
#include "engine/cluster/view/start_watch.h"

namespace norn::cluster {

// kSuspected is the bus's PFAIL, one node's opinion; kFailed is FAIL, a quorum's.
enum class Health : uint8_t { kUp, kSuspected, kFailed };

struct NodeEndpoint {
  std::string ip = {};  // empty: not known
  uint16_t port = 0;
  uint16_t tls_port = 0;
  uint16_t bus_port = 0;
  bool operator==(const NodeEndpoint&) const = default;
};

// What a node with cluster-single-shard tells the others, so that each can answer as a Sentinel.
struct SentinelFacts {
  uint16_t port = 0;
  uint16_t tls_port = 0;
  // The server outside the cluster that its shard copies; the host is empty if there is none. At most 255 bytes.
  std::string upstream_host = {};
  uint16_t upstream_port = 0;
  bool operator==(const SentinelFacts&) const = default;
};

// What its owner tells of itself besides role and slots.
struct NodeDescription {
  uint16_t norn_level = 0;   // 0: not a norn node
  bool no_failover = false;  // does not stand for election
  std::string hostname = {};
  std::string human_name = {};
  bool witness = false;        // votes although its shard owns no slots
  bool endpoint_only = false;  // only forwards: it gets no slots and no role, and so no vote
  SentinelFacts sentinel = {};
  bool operator==(const NodeDescription&) const = default;
};

// What every message of a node needs comes first, in as few cache lines as may be.
struct ClusterNode {
  NodeId id = {};
  // A small number, this node's alone as long as the view lives: what others keep of each node they keep by it. Set by Topology.
  uint32_t seat = 0;
  uint32_t place = 0;  // among all, by id: Topology::PlaceOf
  Health health = Health::kUp;
  // Voters::VotesOf's answer as of the last count; every grant and report asks.
  uint32_t votes = 0;
  bool hears_quorum = false;  // so that it may stand; of norn nodes, told with the rest
  // Of norn nodes, told with the rest.
  History history = {};  // of a node that loads: as before its restart
  DataState data = {};
  StreamOffset offset = 0;
  Instant offset_at = Instant::Past();
  NodeDescription told = {};
  ClusterShardId shard = {};
  NodeId primary = {};  // empty: it is a primary
  uint64_t config_epoch = 0;
  uint64_t slots_epoch = 0;  // of its last claim of `slots`: replicas may tell a greater one
  std::vector<SlotRange> slots = {};
  uint32_t slot_count = 0;
  NodeEndpoint endpoint = {};
  bool has_spare_claim = false;  // MIGRATE_TO: it had replicas, so it may be given spare ones
  bool address_lost = false;     // NOADDR: its address now answers with another id
  Instant failed_at = {};        // since when kFailed
  StartWatch starts = {};

  bool is_primary() const { return primary.empty(); }
  bool owns_slots() const { return slot_count > 0; }
  // A replica that does not stand for election. One that loads says the same of itself, but only for that time.
  bool is_read_only_copy() const { return !is_primary() && told.no_failover && !data.loading; }
  // By which two primaries of a shard are ordered (T6 of topology.h).
  uint64_t term() const { return std::max(history.reign, data.won_term); }
  // When the node last reported `history`.
  Instant history_at() const { return starts.position_at.value_or(offset_at); }
  // The node loads, but has died in an earlier load. Every rule treats it as a node that is down.
  bool loads_in_vain() const { return data.loading && starts.fails_to_start(); }
};

// What a PING, PONG or MEET says of its sender.
struct Claim {
  NodeId sender;
  NodeId replica_of = {};  // empty: a primary
  uint64_t current_epoch = 0;
  uint64_t config_epoch = 0;  // of a replica: its primary's
  SlotSet slots = {};         // of a replica: its primary's
  StreamOffset offset = 0;
  std::optional<ClusterShardId> shard = {};  // old servers do not tell
  NodeDescription description = {};
  History history = {};
  bool hears_quorum = false;
  DataState data = {};
};

// `owner` claimed `slots` with `epoch`, and may have passed them on since (T9 of topology.h).
struct LaterClaim {
  NodeId owner;
  uint64_t epoch = 0;
  std::vector<SlotRange> slots = {};
  bool operator==(const LaterClaim&) const = default;
};

}  // namespace norn::cluster
