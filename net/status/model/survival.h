#pragma once
// Which single loss a cluster would not survive. The votes, the majority and each node's eligibility are the engine's own; the rules that
// combine them are those of engine/cluster/vote, and the workload `survival` compares the result with what simulated clusters do.
//
// A lost node is taken to be silent, as after a power failure. That is the harder case: a killed process refuses connections, which lets
// its primary keep a lease without a majority. Pure.

#include <string>
#include <string_view>
#include <vector>
#include "net/status/model/layout.h"

namespace norn::net::status {

enum class LossKind : uint8_t { kNode, kHost, kZone };
// Why a shard would take no writes; the later, the more fundamental.
enum class StopCause : uint8_t {
  kNone,
  kTooFewReplicas,
  kNoSuccessor,
  kNoMajority,
  kNoElections,
  kNoCopy
};

std::string_view NameOf(LossKind kind);
std::string_view NameOf(StopCause cause);

struct Loss {
  bool is_fatal() const { return !stopped.empty() || !erased.empty(); }

  LossKind kind = LossKind::kNode;
  std::string place = {};  // the host or zone
  std::vector<size_t> nodes = {};
  bool is_everything = false;  // no node is elsewhere
  int64_t votes_left = 0;
  // Indexes into Layout::Shards: those that would stop for good and do not anyway, and those that would lose their last reachable copy.
  std::vector<size_t> stopped = {};
  std::vector<size_t> erased = {};
  StopCause cause = StopCause::kNone;
};

// Returns why the shard is stopped for good by the nodes that are away already.
StopCause PresentCause(const Layout& layout, const LayoutShard& shard);

// Returns the loss of each zone, of each host with several nodes, and of each node that is up.
std::vector<Loss> SingleLosses(const Layout& layout);

}  // namespace norn::net::status
