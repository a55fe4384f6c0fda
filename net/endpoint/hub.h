#pragma once
// Hub: what the endpoint's clients on one executor share: the map, one link to each node, and the hooks.
//
// Belongs to its executor. Only AwaitMap and Run park.

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "net/endpoint/cluster_map.h"
#include "net/endpoint/frames.h"
#include "net/endpoint/hook.h"
#include "net/endpoint/outages.h"
#include "net/peer/directory.h"
#include "net/replication/replication.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net::endpoint {

class Link;
class Outbox;

// How far a planned stop of this node has come (net/endpoint/endpoint_drain.h).
enum class StopPhase : uint8_t {
  kNone,
  kDraining,  // no request of a client begins, and the writes and blocking commands of other endpoints are returned
  kDrained,   // no further command of a client is sent or repeated
  kClosing,   // no command of another endpoint runs; the exit follows
};

// All outlive the hubs.
struct Surroundings {
  Node& node;
  Replication& replication;
  TlsEndpoint& tls;
  PeerDirectory& directory;
  // Decides a pending login. Returns the error if the client is to be closed, else nothing. Never parks.
  std::function<std::string_view(Session&)> decide_login;
};

class Hub {
 public:
  Hub(const Surroundings& around, uint32_t executor);
  ~Hub();

  Node& node() const { return around_.node; }
  const Surroundings& around() const { return around_; }
  ExecutorState& state() const { return state_; }
  // The reference dies when the fiber parks; shared_map() does not.
  const ClusterMap& map() const { return *map_; }
  std::shared_ptr<const ClusterMap> shared_map() const { return map_; }
  WaitQueue& map_changed() { return map_changed_; }
  // Returns when the map changes, at the deadline, or when `abandoned` is true and the fiber is woken.
  void AwaitMap(const bool& abandoned, Instant deadline) {
    map_changed_.WaitUnless(abandoned, deadline);
  }
  // How long a command waits for a node that serves it (endpoint-timeout).
  Duration timeout() const;

  // Tells whether the node is known to need plain links.
  bool IsOlder(const NodeId& node) const;

  // ---- a planned stop ----
  StopPhase stop_phase() const { return stop_phase_; }
  bool stopping() const { return stop_phase_ != StopPhase::kNone; }
  void set_stop_phase(StopPhase phase);
  WaitQueue& stop_called_off() { return stop_called_off_; }
  // The outboxes of the links that other endpoints have to this executor.
  std::vector<Outbox*>& incoming_links() { return incoming_links_; }
  // Ends them behind what they hold. `all_answered`: no command that has run lacks its reply there.
  void FinishIncomingLinks(bool all_answered);

  // Before the first client.
  void AddHook(std::unique_ptr<Hook> hook) { hooks_.push_back(std::move(hook)); }
  const std::vector<std::unique_ptr<Hook>>& hooks() const { return hooks_; }

  // ---- for the endpoint itself ----
  // `own` is what this node tells other endpoints, apart from its zone.
  void Adopt(std::shared_ptr<const ClusterMap> map, const OwnerStatus& own);
  OwnerStatus OwnStatus() const;
  uint64_t own_life() const { return own_.life; }
  // Returns what the node said last, and asks it again; nullopt while no link to it is up. It may be this node.
  std::optional<OwnerStatus> AskStatus(const NodeId& node);
  // Keeps the links, until the node ends.
  [[noreturn]] void Run();
  // Returns the node's link, which may still be connecting. For an older node it is a new one, with the state `plain`.
  std::shared_ptr<Link> LinkTo(const NodeId& node, const Context& plain);
  // Tells whether the cluster has declared the node failed or its outage is no longer waited for, and no link shows otherwise.
  bool IsDown(const MapNode& node) const;
  // The hub of executor 0 keeps a link to every owner while the node has an endpoint, so it knows of outages that no client has met.
  Outages& outages() { return outages_; }
  // A link to the node has not come up.
  void NoteUnreachable(const NodeId& node);
  // Returns the replica of `primary` to read from, or else `primary`. `spread` differs between clients. A replica that does not
  // replicate is chosen only while its primary is away.
  const MapNode& ReaderOf(const MapNode& primary, uint64_t spread, bool primary_is_away) const;
  // The node knows no frames.
  void NoteOlder(const NodeId& node);
  // Closes all links, so that they log in again.
  void DropLinks();

 private:
  struct Peer {
    std::shared_ptr<Link> link;
    Instant next_dial = Instant::Past();
    Instant older_until = Instant::Past();
  };

  void Tick();
  void WatchOwners();
  void LinkToReplicas();
  bool IsGivenUp(const NodeId& node) const;
  void Connect(const NodeId& node, Peer& peer);
  const Link* UpLink(const NodeId& node) const;
  // Returns how well the node suits for reads; 0: not at all.
  int RankAsReader(const MapNode& replica, bool primary_is_away) const;

  const Surroundings around_;
  ExecutorState& state_;
  std::shared_ptr<const ClusterMap> map_;
  OwnerStatus own_;
  std::map<NodeId, Peer> peers_;
  Outages outages_;
  const bool is_first_;  // of executor 0
  std::vector<std::weak_ptr<Link>> plain_links_;
  WaitQueue map_changed_;
  StopPhase stop_phase_ = StopPhase::kNone;
  WaitQueue stop_called_off_;
  std::vector<Outbox*> incoming_links_;
  std::vector<std::unique_ptr<Hook>> hooks_;
};

}  // namespace norn::net::endpoint
