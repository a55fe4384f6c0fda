#pragma once
// The streams of the cluster bus: accepts, connects, cuts bytes into messages, sends. What a message means is not known here.
//
// A link that has logged in (bus_door.h) speaks only for the node that it proved. After a change of secrets, each node renews its own
// links a few at a time, and only to peers that have the new secret: a lease needs most links to stay.
//
// Lives on executor 0, all calls come from there. One fiber a link reads; it holds no buffer while nothing comes.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "engine/cluster/bus/bus_message.h"
#include "engine/cluster/bus/bus_traffic.h"
#include "engine/cluster/member/member.h"
#include "engine/command/cluster_control.h"
#include "engine/env/env.h"
#include "engine/env/logger.h"
#include "net/cluster/bus_door.h"
#include "net/wire/output.h"
#include "net/wire/tls_endpoint.h"

namespace norn::net {

// Who is told what happens on the links. Calls never park.
class BusOwner {
 public:
  virtual ~BusOwner() = default;
  virtual void OnAccepted(cluster::LinkId link, const cluster::LinkFacts& facts) = 0;
  virtual void OnConnected(const cluster::NodeId& node, cluster::LinkId link,
                           const cluster::LinkFacts& facts) = 0;
  // `refused`: by a host that lives.
  virtual void OnConnectFailed(const cluster::NodeId& node, bool refused) = 0;
  virtual void OnLinkDown(cluster::LinkId link) = 0;
  // One more, or one less: they take places of maxclients.
  virtual void OnLinkCount(int change) = 0;
  virtual void OnBytes(cluster::LinkId link) = 0;
  // `bytes`: the message as it came.
  virtual void OnMessage(cluster::LinkId link, const cluster::BusMessage& message,
                         std::string_view bytes) = 0;
};

class BusLinks {
 public:
  BusLinks(env::Env& env, env::Logger& log, TlsEndpoint& tls, ClusterLogins& logins,
           BusOwner& owner);
  ~BusLinks();
  BusLinks(const BusLinks&) = delete;
  BusLinks& operator=(const BusLinks&) = delete;

  // Never parks. AlreadyExists and others as of env::Network::Listen.
  absl::Status Listen(const std::string& address, int backlog);
  void StopListening();
  void CloseAll();
  // They break, and the owner is told: new ones take their place.
  void DropAll();

  // The secrets have changed: breaks the links that they no longer admit, and renews those that have an older secret or none.
  void OnSecrets();
  size_t CountLinksToRenew() const;
  BusDoor& door() { return door_; }

  // `is_member`: `node` is the id that must answer, and no provisional name.
  void Connect(const cluster::NodeId& node, bool is_member, const std::string& ip, uint16_t port,
               Duration patience);
  // Lets attempts fail at once whose node has another address by now: the old one may be silent for all their patience.
  void GiveUpOldAddresses(const cluster::Topology& view);
  // A link that is gone swallows it. One with more than `pending_max` bytes unsent (0: no limit) is closed.
  void Send(cluster::LinkId link, std::string_view bytes, size_t pending_max);
  // The owner is not told.
  void Close(cluster::LinkId link);

  // Of CLUSTER LINKS; 0 when it is gone.
  size_t PendingBytes(cluster::LinkId link) const;
  size_t BufferBytes(cluster::LinkId link) const;
  ClusterLinks Totals() const;
  uint64_t links_dropped_by_limit() const { return dropped_by_limit_; }
  const cluster::BusTraffic& traffic() const { return traffic_; }
  void ResetStats() {
    dropped_by_limit_ = 0;
    traffic_ = {};
  }

 private:
  struct Link;
  struct Attempt {
    uint64_t number;
    std::string address;
  };

  void AcceptLoop(env::Listener* listener);
  void Serve(Link& link);
  bool ReadSome(Link& link);
  bool TakeMessages(Link& link, std::string_view& bytes);
  bool TakeLoginFrame(Link& link, std::string_view bytes);
  void RenewInTime();
  void Renew(cluster::LinkId id);
  cluster::LinkId NextId() { return {++last_id_}; }

  env::Env& env_;
  env::Logger& log_;
  ClusterLogins& logins_;
  BusDoor door_;
  BusOwner& owner_;
  uint64_t last_id_ = 0;
  std::map<cluster::LinkId, Link*> links_;
  std::vector<std::unique_ptr<env::Listener>> listeners_;
  std::map<cluster::NodeId, Attempt> attempts_;  // of Connect, to members
  uint64_t last_attempt_ = 0;
  std::vector<char> scratch_;
  cluster::BusMessage message_;
  ByteBuffer outgoing_;
  uint64_t dropped_by_limit_ = 0;
  cluster::BusTraffic traffic_;
  bool renewing_ = false;  // a fiber does
};

}  // namespace norn::net
