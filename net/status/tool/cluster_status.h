#pragma once
// How a cluster is, from the reports of its nodes. Roles, slots and votes are those of the best view: one with a majority, and the latest.
// All else about a node is what it says itself. Pure.

#include <absl/functional/function_ref.h>
#include <compare>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>
#include "net/status/model/survival.h"
#include "net/status/tool/survey.h"

namespace norn::net::status {

enum class Verdict : uint8_t { kHealthy, kDegraded, kDown, kUnreachable };

enum class NodeState : uint8_t {
  kUp,
  kDisagrees,  // it sees other owners of slots
  kUnasked,    // the cluster hears it, and the tool cannot reach it or log in
  kBusy,       // it does not answer the tool, and sends the cluster signs of life
  kCutOff,     // it answers the tool, and the cluster does not hear it
  kSilent,
  kReplaced,  // another node answers at its address
};

std::string_view NameOf(Verdict verdict);
std::string_view NameOf(NodeState state);

struct NodeStatus {
  bool has_answered() const { return report.outcome == NodeReport::Outcome::kAnswered; }

  std::string name;  // its address, or else the beginning of its id
  NodeState state = NodeState::kUp;
  bool suspected = false;  // by the best view
  bool is_rival = false;   // the node is one of two RivalPrimaries
  NodeReport report = {};
};

// One item of advice.
struct Step {
  // Returns the text, followed by what the step can lose.
  std::string Sentences() const {
    return risk.empty() ? text : text + " That can lose " + risk + ".";
  }

  std::string text;
  std::vector<std::string> commands = {};  // for a shell, in this order
  std::string risk = {};                   // the data that the step can lose; empty: none
};

struct Problem {
  enum class Severity : uint8_t { kDown, kDegraded, kNote };

  Severity severity = Severity::kDown;
  std::string_view code;
  std::string text;
  std::vector<Step> steps = {};  // the safest first
};

// A node that gets no answer from another node, although both are up.
struct MissingLink {
  auto operator<=>(const MissingLink&) const = default;

  size_t from = 0;
  size_t to = 0;
};

struct ClusterStatus {
  // Returns "a, b, c and 4 more".
  std::string NamesOf(std::span<const size_t> some) const;
  // Returns "shard 2" or "shards 1, 2, 3". People count them from 1.
  static std::string ShardNames(std::span<const size_t> some);
  std::string NameOfId(const cluster::NodeId& id) const;
  std::vector<size_t> NodesWhere(absl::FunctionRef<bool(size_t)> holds) const;
  // Tells whether the node cannot save nodes.conf. What a silent node said last may no longer hold.
  bool CannotSave(size_t i) const {
    return layout.nodes[i].cannot_save && nodes[i].state <= NodeState::kCutOff;
  }

  Verdict verdict = Verdict::kUnreachable;
  int64_t unix_ms = 0;
  std::string target = {};
  bool tls = false;
  bool through_endpoint = false;  // nothing else has answered
  bool votes_estimated = false;   // all nodes that answer are of norn before 0.6.0
  Layout layout = {};
  std::vector<NodeStatus> nodes = {};  // as in the layout
  std::vector<LayoutShard> shards = {};
  std::vector<bool> serves = {};  // by shard: it takes reads and writes
  SlotSet unassigned = {};
  std::vector<Problem> problems = {};  // the worst first
  std::vector<MissingLink> bus_cuts = {};
  std::vector<MissingLink> endpoint_cuts = {};  // from an endpoint to an owner of slots
  std::vector<Loss> losses = {};
  // Why `losses` lists only fatal ones, as a clause; empty: it lists all.
  std::string_view survival_unknown = {};
  std::vector<Failover> failovers = {};  // the latest first
  // The sums of the primaries; nullopt unless all have reported.
  std::optional<std::vector<GroupReport>> key_groups = {};
  std::optional<PrefixReport> prefixes = {};  // only the rows of NameablePrefixes
  bool prefixes_are_late = false;             // a primary was still walking its keys
};

// Sets the votes of nodes that do not report them: Valkey's, or those that norn nodes settle on.
void DeriveVotes(bool all_norn, ClusterStatus& status);

// Requires the reports of SurveyNodes.
ClusterStatus StatusOf(const Target& target, const std::deque<NodeReport>& reports, WallTime now);

}  // namespace norn::net::status
