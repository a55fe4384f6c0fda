#pragma once
// Finds the nodes from one address, and asks all of them at once. It needs no quorum, and only reads.

#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>
#include "engine/command/key_reports.h"
#include "net/peer/server_link.h"
#include "net/status/model/failover_history.h"
#include "net/status/model/layout.h"

namespace norn::net::status {

// No survey takes longer.
inline constexpr Duration kSurveyTime = Duration::Millis(2500);
// Nodes answer at different moments, so a survey watches lag and rival primaries for this long.
inline constexpr Duration kLastsAfter = Duration::Seconds(2);
// The end of the survey may shorten the watch of a replica. Lag that was watched for less than this is not reported.
inline constexpr Duration kLagWatchedMin = Duration::Seconds(1);

// The options that decide what a failure loses, and that the members of a shard should share.
inline constexpr std::string_view kComparedSettings[] = {
    "appendonly",        "appendfsync",        "no-appendfsync-on-rewrite", "save",
    "maxmemory",         "maxmemory-policy",   "min-replicas-to-write",     "target-sync-replicas",
    "min-sync-replicas", "durability-max-lag", "cluster-node-timeout",      "key-groups"};

struct Target {
  std::string address;  // of any node or endpoint
  Dialer dialer = {};
  bool tls = false;  // the dialer speaks TLS to the nodes' own ports
  bool wants_prefixes =
      false;  // the primaries are asked for MEMORY PREFIXES, which may walk all their keys
};

struct NodeAddress {
  std::string address;
  cluster::NodeId id = {};  // that is expected there; empty: any
};

struct NodeReport {
  enum class Outcome : uint8_t {
    kNoConnection,
    kSilent,
    kFull,       // it has no room for another client
    kProtected,  // protected mode refuses the tool's machine
    kDenied,     // it refuses the login or a command
    kOtherNode,
    kAnswered
  };

  // Both are empty or 0 for a field that the node lacks.
  std::string Text(std::string_view field) const;
  int64_t Number(std::string_view field) const;
  // Returns the lines PREFIX0, PREFIX1 and so on of INFO, each of the form name=value,name=value.
  std::vector<InfoFields> NumberedLines(std::string_view prefix) const;
  // Returns `error` for a sentence that has named the node, and has said whether it answers.
  std::string ShortError() const;
  // Returns the number of keys in all databases; nullopt if the node has not answered INFO.
  std::optional<int64_t> Keys() const;
  bool is_forgotten() const { return Text("cluster_recovery_wait") == "forgotten"; }
  bool is_standby() const { return fields.contains("standby_state"); }
  // Tells whether the node is known to have MEMORY GROUPS and MEMORY PREFIXES.
  bool has_key_reports() const { return fields.contains("status_key_groups"); }
  bool has_key_groups() const { return Number("status_key_groups") > 0; }

  NodeAddress at;
  Outcome outcome = Outcome::kNoConnection;
  std::string error = {};    // also of a node that has answered, but not INFO
  std::string ping = {};     // the reply
  InfoFields fields = {};    // of INFO, CLUSTER INFO and NODESTATUS
  InfoFields settings = {};  // the options of kComparedSettings, if the user may read them
  Layout view = {};
  bool lists_all = false;  // in a large cluster, most nodes are asked only about themselves
  bool has_votes = false;  // the view is from NODESTATUS, not from CLUSTER NODES
  bool is_endpoint = false;
  bool is_lagging = false;  // the replica has not confirmed writes that are kLagWatchedMin old
  std::vector<Failover> failovers = {};
  std::optional<std::vector<GroupReport>> key_groups = {};  // nullopt: not known
  std::optional<PrefixReport> prefixes = {};  // may hold personal data: see ClusterStatus::prefixes
  bool prefixes_are_late = false;
};

// Two nodes that both claim some slots, by their own reports. The older one takes writes, which the cluster loses when the two meet.
struct RivalPrimaries {
  const NodeReport* older;  // by its config epoch
  const NodeReport* newer;
  SlotSet slots;
  bool both_write = false;
  bool is_tie = false;  // the epochs are equal, so either node may give way
};

std::vector<RivalPrimaries> FindRivalPrimaries(const std::deque<NodeReport>& reports);

// Returns the address at which clients reach the node; empty if it has none.
std::string ClientAddress(const LayoutNode& node, bool tls);

// The first report is the target's. `known` are asked as well, so that a repeated survey outlives its target. Parks.
std::deque<NodeReport> SurveyNodes(env::Env& env, const Target& target,
                                   std::span<const NodeAddress> known = {});

}  // namespace norn::net::status
