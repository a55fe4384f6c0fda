#pragma once
// Gives commands the slots of each node, from the routes of their executor, and carries their calls: to other nodes over the pool
// (net/peer/peer_pool.h), to this one through a dispatcher.

#include <map>
#include <string>
#include <vector>

#include "engine/command/peer_links.h"

namespace norn {
class Node;
struct ExecutorState;
}  // namespace norn

namespace norn::net {

class ClusterView;
class PeerPool;

class RoutedLinks final : public PeerLinks {
 public:
  // All arguments outlive it.
  RoutedLinks(Node& node, ClusterView& cluster, PeerPool& pool)
      : node_(node), cluster_(cluster), pool_(pool) {}

  std::map<std::string, SlotSet> Owners() override;
  Holding Held(Use use) override;
  bool Keeps(SlotId slot) override;
  SlotSet OfOwnShard() override;
  Members ListMembers() override;
  std::vector<absl::StatusOr<std::string>> Send(std::vector<Call> calls, Instant deadline) override;

 private:
  struct Outgoing;

  ExecutorState& state();
  // These may park.
  absl::StatusOr<std::string> Ask(Outgoing& outgoing, Instant deadline);
  bool IsSelf(const std::string& node);
  absl::StatusOr<std::string> AskSelf(Outgoing& outgoing);
  absl::StatusOr<std::string> AskOther(const Outgoing& outgoing, Instant deadline);

  Node& node_;
  ClusterView& cluster_;
  PeerPool& pool_;
};

}  // namespace norn::net
