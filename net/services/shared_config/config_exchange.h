#pragma once
// ConfigExchange: sends requests to the other nodes (NODESHARE, over links that have logged in), and responds to theirs.
//
//   X1  Records are accepted only from requests (C1 of engine/shared_config/codec.h), and only from members of this node's view.
//   X2  A response kDone means that the responder's users, options and scripts have been applied.
//   X3  A node that accepts a commit passes it on to the nodes that it sees up and the proposer does not.
//   X4  A node that joins others without slots of its own drops the changes that it accepted while it was alone. No user of the
//       cluster has made them.
//
// Runs on executor 0. Requires that the cluster has started.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/node/node.h"
#include "engine/shared_config/codec.h"
#include "net/cluster/cluster_view.h"
#include "net/peer/peer_pool.h"
#include "net/services/shared_config/config_store.h"

namespace norn::net {

class ConfigExchange {
 public:
  // The arguments must outlive this object.
  ConfigExchange(Node& node, ClusterView& cluster, PeerPool& pool, ConfigStore& store)
      : node_(node), cluster_(cluster), pool_(pool), store_(store) {}

  // The reference becomes invalid when the fiber parks.
  const cluster::Topology& view() const { return cluster_.view(); }
  std::string self() const { return view().self().id.str(); }
  // Returns null unless the node is a member.
  const cluster::ClusterNode* Find(std::string_view node) const;
  static bool IsUp(const cluster::ClusterNode& node) {
    return node.health == cluster::Health::kUp && !node.address_lost;
  }
  // Returns the nodes that are up, this one included, in ascending order.
  std::vector<std::string> NodesUp() const;
  uint32_t VotesOf(const std::string& node) const;
  // How long a change may take: until a silent node is suspected, and a little more.
  Duration patience() const;

  // X4; before each exchange. Parks if it drops any.
  void DropChangesAtJoin();

  // This node needs no promise up to that version.
  void Finish(uint64_t version) { finished_ = version; }

  // Sends the request, and the whole state after it if the digests differ. The node may be this one. Parks.
  // Unimplemented: it is too old. PermissionDenied: it refuses the login. Unavailable: it may respond later, also if it does not
  // know this node yet. A message continues a sentence that begins with the node.
  using Outcome = absl::StatusOr<shared_config::Response>;
  Outcome Ask(const std::string& node, const shared_config::Request& request, Instant deadline);
  // The same for several nodes at once. Repeats after Unavailable, and leaves out a node that becomes suspected. Parks.
  using Outcomes = std::map<std::string, Outcome>;
  Outcomes AskAll(const std::vector<std::string>& nodes, const shared_config::Request& request,
                  Instant deadline);
  // Sends an ordinary command to a node that is too old. Parks.
  absl::Status Command(const std::string& node, const PeerCommand& command, Instant deadline);

  // Requires that the sender is a member. Parks.
  shared_config::Response Respond(const std::string& sender, const shared_config::Request& request);

  uint64_t states_sent() const { return states_sent_; }

 private:
  bool IsUp(std::string_view node) const;
  // Fills in digest and `finished`.
  Outcome Send(const std::string& node, shared_config::Request request, Instant deadline);
  Outcome SendWhole(const std::string& node, shared_config::Request request,
                    shared_config::Request::Part part, Instant deadline);
  Outcome AskUntil(const std::string& node, const shared_config::Request& request,
                   Instant deadline);
  shared_config::Response Judge(const std::string& sender, const shared_config::Request& request);
  shared_config::Response Level(const std::string& sender, const shared_config::Request& request);
  shared_config::Response Cache(const shared_config::Request& request);
  void PassOn(const shared_config::Request& commit);
  Instant Now() const { return node_.env().clock().Now(); }

  Node& node_;
  ClusterView& cluster_;
  PeerPool& pool_;
  ConfigStore& store_;
  uint64_t finished_ = 0;
  uint64_t states_sent_ = 0;
  bool was_alone_ = false;
};

}  // namespace norn::net
