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
#include "net/status/model/outage.h"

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
  int64_t unix_ms = 0;       // when the new primary was known
  int64_t duration_ms = -1;  // of the outage, as outage.h defines it; -1: not known
  FailoverCause cause = FailoverCause::kPlanned;
  uint64_t epoch = 0;
  cluster::NodeId from = {};
  cluster::NodeId to = {};
  OutageBegin::Basis counted_from = OutageBegin::Basis::kFailure;

  bool operator==(const Failover&) const = default;
};

// Returns the duration and the cause, as they follow "A replaced B", and names what is not known.
std::string OutageText(const Failover& failover);
// Returns the line of the log from which `norn-sim explain` takes the same outage. Requires that the duration is known.
std::string FailoverLogLine(const Failover& failover);

// A line for each. Parsing skips the lines that it does not understand, and further words.
std::string FailoversText(std::span<const Failover> failovers);
std::vector<Failover> ParseFailovers(const std::string& text);

class FailoverHistory {
 public:
  static constexpr size_t kKeptMax = 32;

  // Call it when routes have changed or a manual failover begins, and every 100 ms. Returns the failovers that have just ended.
  std::vector<Failover> Observe(const cluster::Member& member, Instant now, WallTime wall);
  // The oldest first.
  std::span<const Failover> failovers() const { return failovers_; }

 private:
  struct Leadership {
    cluster::NodeId primary = {};
    FailoverCause cause = FailoverCause::kPlanned;
    OutageSigns signs = {};
    bool was_heard = false;  // as the primary, so that this node will not learn of its end late
  };

  static void NoteTrouble(const cluster::Member& member, Instant now, Leadership& leadership);

  std::map<cluster::ClusterShardId, Leadership> shards_;
  std::vector<Failover> failovers_;
  Instant observed_at_ = {};
  Instant ordered_at_ = Instant::Never();
};

}  // namespace norn::net::status
