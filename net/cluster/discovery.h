#pragma once
// Discovery: finds the nodes of this node's cluster by their names, again and again. It asks cluster-seeds, and the host names of
// members that it cannot reach. By the rules of engine/cluster/view/forming.h it founds the cluster, meets seeds and forgets replaced
// nodes, with the commands that an operator would give. With cluster-replace-by-name it also takes the steps of replacement.h.
// It gives no roles: a node that joins is a primary without slots.
//
// One fiber on executor 0 asks one name at a time, so a slow resolver holds one thread at most.

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/line_pace.h"
#include "engine/cluster/flight/recorded_member.h"
#include "engine/cluster/view/forming.h"
#include "engine/cluster/view/replacement.h"
#include "engine/command/cluster_control.h"
#include "engine/node/node.h"
#include "net/cluster/bus_door.h"
#include "net/cluster/cluster_logins.h"

namespace norn::net {

// InvalidArgument: a seed is malformed, or there are fewer seeds than founders.
absl::Status CheckSeeds(const config::Options& options);

class Discovery {
 public:
  // All outlive it. `pump` carries out what the member asks for. `drop_keys` empties this node, and parks.
  Discovery(Node& node, ClusterControl& cluster, cluster::RecordedMember& member,
            ClusterLogins& logins, BusDoor& door, std::function<void()> pump,
            std::function<void()> drop_keys);

  // Requires: the member has begun.
  void Start(uint16_t own_bus_port);
  void Stop() { ended_ = true; }
  // Returns lines for INFO; none without seeds.
  std::string Info() const;

 private:
  struct Sighting {
    std::string ip;
    uint16_t bus_port;
    BusPeer peer;
  };

  void Run();
  void AskSeeds();
  void OnSeed(const Sighting& seed, std::set<cluster::NodeId>& foreign);
  void FoundIfDue(const std::vector<std::optional<cluster::SeedAnswer>>& answers);
  void AskLostMembers();
  void ForgetReplaced();
  // ---- cluster-replace-by-name ----
  void Recover();
  void TakeSlots(const SlotSet& slots);
  void FoundAgainIfDue(const std::vector<std::optional<cluster::SeedAnswer>>& answers);
  bool AnyMemberServes();
  void JoinFoundersIfDue(const std::vector<std::optional<cluster::SeedAnswer>>& answers);
  // Gives the order, and logs `what` with its outcome.
  void Order(ClusterOrder order, const std::vector<std::string>& args, std::string_view what);
  // Returns nullopt if no node answers there.
  std::optional<Sighting> Ask(const std::string& host, uint16_t bus_port,
                              const cluster::NodeId& expected);
  void Seek(const cluster::NodeId& id, const Sighting& seen);
  bool IsLost(const cluster::ClusterNode& node) const;
  void CountKeys();
  const config::Options& options() const { return node_.state(0).options(); }
  Instant Now() const { return node_.env().clock().Now(); }

  Node& node_;
  ClusterControl& cluster_;
  cluster::RecordedMember& member_;
  ClusterLogins& logins_;
  BusDoor& door_;
  const std::function<void()> pump_;
  const std::function<void()> drop_keys_;
  uint16_t own_bus_port_ = 0;
  bool ended_ = false;
  Instant seeds_due_ = {};
  size_t seeds_answering_ = 0;
  std::set<cluster::NodeId> lost_;          // in the last round
  std::set<cluster::NodeId> foreign_;       // seeds that served and were unknown in the last round
  std::optional<Instant> all_empty_since_;  // of the founders
  std::string obstacle_;                    // to founding
  LinePace obstacle_pace_{Duration::Seconds(60)};
  cluster::Recovery recovery_;  // the step that is due, and since when
  Instant recovery_since_ = {};
  std::optional<Instant> ownerless_since_;   // no member knows an owner of slots
  std::optional<Instant> superseded_since_;  // the founders serve in another cluster
};

}  // namespace norn::net
