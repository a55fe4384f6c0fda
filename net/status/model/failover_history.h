#pragma once
// The last failovers that a node has seen, of every shard, so that they outlive their winners. It is kept in memory only.
//
// Pure; executor 0.

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>
#include "engine/cluster/member/member.h"

namespace norn::net::status {

enum class FailoverCause : uint8_t {
  kPlanned,
  kSilent,
  kProcessEnded,
  kRestarted,
  kDiskStalled,
  kGaveWay
};

std::string_view NameOf(FailoverCause cause);

struct Failover {
  int64_t unix_ms = 0;  // when the new primary was known
  // Since the old primary was last heard or first refused a connection, or since the order. -1: not known.
  int64_t duration_ms = -1;
  FailoverCause cause = FailoverCause::kPlanned;
  uint64_t epoch = 0;
  cluster::NodeId from = {};
  cluster::NodeId to = {};

  bool operator==(const Failover&) const = default;
};

// A line for each. Parsing skips the lines that it does not understand, and further words.
std::string FailoversText(std::span<const Failover> failovers);
std::vector<Failover> ParseFailovers(const std::string& text);

class FailoverHistory {
 public:
  static constexpr size_t kKeptMax = 32;

  // Call it when routes have changed or a manual failover begins, and every 100 ms.
  void Observe(const cluster::Member& member, Instant now, WallTime wall);
  // The oldest first.
  std::span<const Failover> failovers() const { return failovers_; }

 private:
  struct Leadership {
    cluster::NodeId primary = {};
    FailoverCause cause = FailoverCause::kPlanned;
    Instant since = Instant::Never();  // of that cause
    bool was_heard = false;  // as the primary, so that this node will not learn of its end late
  };

  static void NoteTrouble(const cluster::Member& member, Instant now, Leadership& leadership);

  std::map<cluster::ClusterShardId, Leadership> shards_;
  std::vector<Failover> failovers_;
  Instant observed_at_ = {};
  Instant ordered_at_ = Instant::Never();
};

}  // namespace norn::net::status
