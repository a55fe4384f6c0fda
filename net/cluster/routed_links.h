#pragma once
// The links over which search commands reach the other nodes of a cluster. They are connections to the client port
// (net/peer/login.h).
//
// Each executor keeps its own, one for each call that is under way, and closes those that stay idle.

#include <memory>
#include <vector>

#include "engine/command/peer_links.h"

namespace norn {
class Node;
struct ExecutorState;
}  // namespace norn

namespace norn::net {

class Cluster;
class TlsEndpoint;

class RoutedLinks final : public PeerLinks {
 public:
  // All arguments outlive it.
  RoutedLinks(Node& node, Cluster& cluster, TlsEndpoint& tls);
  ~RoutedLinks();

  std::map<std::string, SlotSet> Owners() override;
  Holding Held(Use use) override;
  bool Keeps(SlotId slot) override;
  SlotSet OfOwnShard() override;
  Members ListMembers() override;
  std::vector<absl::StatusOr<std::string>> Send(std::vector<Call> calls, Instant deadline) override;

 private:
  class Pool;

  ExecutorState& state();

  Node& node_;
  Cluster& cluster_;
  std::vector<std::unique_ptr<Pool>> pools_;  // by executor
};

}  // namespace norn::net
