#pragma once
// The single shard of a cluster in Sentinel's terms, as reported to one kind of client. Pure.

#include "engine/base/time.h"
#include "engine/cluster/member/member.h"

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace norn::net {

// What decides which addresses a client is told.
struct SentinelAudience {
  bool tls = false;
  std::string local_ip;  // that the client connected to; of IPv6 if it has a colon
  auto operator<=>(const SentinelAudience&) const = default;
};

// A server or a Sentinel.
struct SentinelEntry {
  std::string id;
  std::string host;
  uint16_t port = 0;
  bool down = false;    // in this node's opinion
  bool failed = false;  // in the opinion of a majority
  bool connected = true;
  int64_t silence_ms = 0;
  // Of a replica.
  bool has_data = false;
  bool may_lead = false;
  bool link_broken = false;
  int64_t offset = 0;

  bool HasAddressOf(const SentinelEntry& other) const {
    return host == other.host && port == other.port;
  }
};

struct SentinelView {
  std::string name;
  std::string own_id;
  bool hears_majority = false;
  // The external server while the shard replicates one; all of its nodes are then replicas. None: no node owns the
  // slots.
  std::optional<SentinelEntry> primary;
  bool follows_outside = false;
  std::vector<SentinelEntry> replicas;
  std::vector<SentinelEntry> sentinels;  // the others
  uint64_t epoch = 0;
  uint32_t quorum = 0;  // in votes
  uint32_t usable_votes = 0;
  int64_t down_after_ms = 0;
  int64_t failover_timeout_ms = 0;

  // The view reports a primary only if this is true.
  bool reliable() const { return hears_majority && primary.has_value(); }
};

SentinelView SentinelViewOf(const cluster::Member& member, std::string_view name,
                            const SentinelAudience& audience, Instant now);

// Returns the ids of the replicas that a planned failover can go to, the best one first.
std::vector<std::string> Successors(const cluster::Member& member, Instant now);

struct SentinelMessage {
  std::string channel;
  std::string text;
  bool operator==(const SentinelMessage&) const = default;
};

// Returns what a Sentinel publishes for the change. Requires that both views are reliable.
std::vector<SentinelMessage> SentinelMessages(const SentinelView& before,
                                              const SentinelView& after);

// "host:port", with brackets for IPv6.
std::string ReplicaName(const SentinelEntry& replica);

}  // namespace norn::net
