#pragma once
// Finds the nodes from one address, and asks all of them at once. It needs no quorum, and only reads.

#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>
#include "net/peer/server_link.h"
#include "net/status/failover_history.h"
#include "net/status/layout.h"

namespace norn::net::status {

// No survey takes longer.
inline constexpr Duration kSurveyTime = Duration::Millis(2500);

struct Target {
  std::string address;  // of any node or endpoint
  Dialer dialer = {};
  bool tls = false;  // the dialer speaks TLS to the nodes' own ports
};

struct NodeAddress {
  std::string address;
  cluster::NodeId id = {};  // that is expected there; empty: any
};

struct NodeReport {
  enum class Outcome : uint8_t { kNoConnection, kSilent, kDenied, kOtherNode, kAnswered };

  // Both are empty or 0 for a field that the node lacks.
  std::string Text(std::string_view field) const;
  int64_t Number(std::string_view field) const;
  bool is_forgotten() const { return Text("cluster_recovery_wait") == "forgotten"; }

  NodeAddress at;
  Outcome outcome = Outcome::kNoConnection;
  std::string error = {};  // also of a node that has answered, but not INFO
  std::string ping = {};   // the reply
  InfoFields fields = {};  // of INFO, CLUSTER INFO and NODESTATUS
  Layout view = {};
  bool lists_all = false;  // in a large cluster, most nodes are asked only about themselves
  bool has_votes = false;  // the view is from NODESTATUS, not from CLUSTER NODES
  bool is_endpoint = false;
  std::vector<Failover> failovers = {};
};

// Returns the address at which clients reach the node; empty if it has none.
std::string ClientAddress(const LayoutNode& node, bool tls);

// The first report is the target's. `known` are asked as well, so that a repeated survey outlives its target. Parks.
std::deque<NodeReport> SurveyNodes(env::Env& env, const Target& target,
                                   std::span<const NodeAddress> known = {});

}  // namespace norn::net::status
