#pragma once
// CLUSTER, as clients and tools (redis-cli --cluster) say it: words in, orders to the Member and one reply out. What it is to be
// a member, and what an order leads to, is member.h's; here stands what the words mean, what is refused and how answers look,
// byte for byte as Valkey 8.1 has them.
//
// The carrier (net/cluster/cluster.h) calls it between two events of the member, then carries out the member's actions. A reply whose
// call says AnswerWhen::kSaved must not leave before Member::durable_version() is.
//
// Runs on: executor 0. Never parks.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/time.h"
#include "engine/cluster/bus/bus_traffic.h"
#include "engine/cluster/commands/slot_keys.h"
#include "engine/cluster/flight/recorded_member.h"
#include "engine/cluster/member/member.h"
#include "engine/command/cluster_order.h"
#include "engine/env/entropy.h"
#include "engine/session/session.h"

namespace norn::cluster {

// Returns the reply to an order that would give this node slots, a replica or a primary; empty: it may have them.
inline std::string_view RefusalOfData(const ClusterNode& node) {
  if (node.told.witness) {
    return "ERR A witness (cluster-witness) holds no data: it takes no slots and does not "
           "replicate";
  }
  if (!node.told.endpoint_only) return {};
  return "ERR A node with endpoint-only holds no data: it takes no slots and does not replicate";
}

// What subcommands ask of the node around the member.
class ClusterHost {
 public:
  virtual ~ClusterHost() = default;

  // Of a bus link's unsent bytes.
  struct SendBuffer {
    uint64_t allocated_bytes = 0;
    uint64_t used_bytes = 0;
  };
  virtual SendBuffer SendBufferOf(LinkId link) = 0;
  // How many links were dropped at cluster-link-sendbuf-limit.
  virtual uint64_t links_over_limit() = 0;
  virtual BusTraffic traffic() = 0;
  // The member's counters at the last CONFIG RESETSTAT. They are recorded state, which only its inputs change.
  virtual BusCounters messages_at_reset() { return {}; }
  // Whether clients may write to the slots that they are served here now. The member's view may be ahead of that: what it asked for waits
  // while the disk cannot save the cluster's file.
  virtual bool TakesWrites() = 0;
  // The slot is being moved as a whole from or to this node, or keys that it had here are still to be deleted.
  virtual bool IsChangingHands(SlotId slot) = 0;
  // As a replica it acknowledges for the in-sync set.
  virtual bool MayJoinSyncSet() { return false; }
};

struct ClusterCall {
  RecordedMember& member;
  env::Entropy& entropy;
  ClusterHost& host;
  SlotKeys& keys;
  const Session& session;
  ClusterOrder order;
  std::span<const std::string_view>
      words;  // of the whole command, as many as the command table asks for
  Instant now;
  WallTime wall;
  ReplyWriter& reply;
  AnswerWhen& answer;  // set by RunClusterCommand
};

// Returns why cluster-single-shard forbids the order; empty: it does not.
std::string_view SingleShardRefusal(const Member& member, ClusterOrder order);

// Writes exactly one reply. Requires: the order is not about migrations of slots.
void RunClusterCommand(const ClusterCall& call);

// CLUSTER SETSLOT is first told to the shard's replicas and then carried out here, so that what was answered with OK
// outlives its primary: the carrier asks whether it is a good one, has the replicas acknowledge it within the time returned,
// and calls RunClusterCommand. nullopt: it is not, and the error is written. Zero: there is no limit. Requires: every token.
std::optional<Duration> CheckSetSlot(const ClusterCall& call);

// The lines of CLUSTER INFO, each with its end.
std::string ClusterInfo(const Member& member, ClusterHost& host);

}  // namespace norn::cluster
