#pragma once
// BusProxy: executor 0's access to the cluster bus, whose sockets have an executor of their own.
//
// A slow command keeps executor 0, and with it the member, from answering. The bus's executor goes
// on accepting, logging in and reading, and tells the other nodes that this one is busy. Calls and
// events cross between the two as posts, which the member cannot tell from network delay.
//
//   B1  Commands reach the links, and events the owner, in their order.
//   B2  Events of at most kWaitingBytesMax, and one message more, wait for executor 0. Then the bus
//       stops reading and accepting, and TCP holds the peers back.
//   B3  A sign of life leaves only while the member has made no step, or waits for a save. It asks
//       for no more patience than is left of BusyTimeMax.
//
// In a world without a spare executor the links live on executor 0, and a busy node is silent.
// All public calls come from executor 0, and park only where they say so.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "engine/cluster/bus/bus_message.h"
#include "engine/cluster/bus/bus_traffic.h"
#include "engine/command/cluster_control.h"
#include "engine/env/logger.h"
#include "engine/exec/partition/locks/shared_sum.h"
#include "engine/fiber/wait_queue.h"
#include "net/cluster/bus_links.h"

namespace norn::net {

// Is told on executor 0 what happens on the links. Calls never park.
class BusOwner {
 public:
  virtual ~BusOwner() = default;
  virtual void OnAccepted(cluster::LinkId link, const cluster::LinkFacts& facts) = 0;
  virtual void OnConnected(const cluster::NodeId& node, cluster::LinkId link,
                           const cluster::LinkFacts& facts) = 0;
  // `refused`: by the host, or by a firewall on the way.
  virtual void OnConnectFailed(const cluster::NodeId& node, bool refused) = 0;
  // `is_orderly`: the peer has closed the link, and all that it sent has arrived.
  virtual void OnLinkDown(cluster::LinkId link, bool is_orderly) = 0;
  // The number of links, which count against maxclients, has changed by `change`.
  virtual void OnLinkCount(int change) = 0;
  virtual void OnLoginRefused(std::string_view address, std::string_view why) = 0;
  // A part of a message has arrived.
  virtual void OnBytes(cluster::LinkId link) = 0;
  // `bytes`: the message as it came. A link that has logged in speaks only for the node it proved.
  virtual void OnMessage(cluster::LinkId link, const cluster::BusMessage& message,
                         std::string_view bytes) = 0;
};

class BusProxy final : private BusEvents {
 public:
  // All arguments outlive this. `log` is executor 0's.
  BusProxy(env::Env& env, env::Logger& log, TlsEndpoint& tls, BusOwner& owner);

  // Errors: those of env::Network::Listen. Parks.
  absl::Status Listen(const std::string& address, int backlog);
  // Closes the ports that Listen has opened. Requires that Start was not called.
  void CancelListening();
  // Begins to accept, and to show signs of life.
  void Start();
  void Stop();
  // Breaks all links, and tells the owner, so that new ones take their place.
  void DropAll();

  const BusSettings& settings() const { return settings_; }
  // Also breaks the links without a login that the passwords no longer admit.
  void SetSettings(const BusSettings& settings);
  // Returns the nodes that have logged in on links of both directions, on this node's own with a key that is current by `settings`.
  std::set<cluster::NodeId> ProvenNodes(const BusSettings& settings) const;

  // ---- commands; they are queued until Flush ----

  // `is_member`: `node` is the id that must answer, and no provisional name.
  void Connect(const cluster::NodeId& node, bool is_member, const std::string& ip, uint16_t port,
               Duration patience);
  // A link that is gone drops the bytes. `pending_max`: see BusLinks::Send.
  void Send(cluster::LinkId link, std::string bytes, size_t pending_max);
  // The owner is not told.
  void Close(cluster::LinkId link);
  void Flush();
  // Parks until the sockets have been offered all that was sent.
  void AwaitSent();

  // Lets the attempts fail at once whose node has another address by now. The old address may be
  // silent for all their patience.
  void GiveUpOldAddresses(const cluster::Topology& view);

  // ---- signs of life (B3) ----

  // The member steps now, and will do so again by `next`.
  void NoteStep(Instant next);
  // The member's messages have waited for a save for `span`.
  void NoteSaving(Duration span, Instant now);

  // ---- figures ----

  // Fetches the figures that SendBufferOf returns. Parks.
  void RefreshSendBuffers();
  BusLinks::SendBuffer SendBufferOf(cluster::LinkId link) const;
  // The bytes may be as old as the interval of signs of life.
  ClusterLinks Totals();
  size_t CountLinksToRenew() const;
  uint64_t links_dropped_by_limit() const { return dropped_by_limit_; }
  const cluster::BusTraffic& traffic() const { return traffic_; }
  void ResetStats();

 private:
  static constexpr uint64_t kWaitingBytesMax = uint64_t{2} << 20;  // B2

  struct SendCommand {
    cluster::LinkId link;
    std::string bytes;
    size_t pending_max = 0;
  };
  // A LinkId by itself closes that link.
  using Command = std::variant<SendCommand, BusLinks::Dial, cluster::LinkId>;
  struct Attempt {
    uint64_t number = 0;
    std::string address;  // empty: the node is no member
  };

  // ---- on the bus's executor ----
  void OnOpened(Opened opened) override;
  void OnRenewed(cluster::LinkId link, std::string secret) override;
  void OnAttemptFailed(const cluster::NodeId& node, uint64_t attempt, bool refused) override;
  void OnEnded(cluster::LinkId link, bool is_orderly) override;
  void OnRead(cluster::LinkId link, std::string messages, bool has_more) override;
  void OnLoginRefused(std::string address, std::string why) override;
  void OnOverLimit() override;
  void OnLog(env::LogLevel level, std::string line) override;
  void AwaitRoom() override;
  // Runs `handle` on executor 0. The event counts for B2 with `bytes` of its own.
  template <typename Handle>
  void Deliver(size_t bytes, Handle handle);
  void WatchMember();

  // ---- on executor 0 ----
  // Runs `call` on the bus's executor, behind the queued commands.
  template <typename Call>
  void PostToBus(Call call);
  // Returns false if the attempt was given up.
  bool EndAttempt(const cluster::NodeId& node, uint64_t attempt);
  bool PasswordsAdmit(const Opened& link) const;
  void HandleMessages(cluster::LinkId link, std::string_view messages);
  // Returns false if the link was not open.
  bool Forget(cluster::LinkId link);

  env::Env& env_;
  const uint32_t bus_executor_;

  // ---- shared ----
  SharedSum waiting_bytes_{SharedSum::NeverZero()};  // B2
  SharedSum step_due_ns_{SharedSum::NeverZero()};    // executor 0 writes it
  SharedSum buffer_bytes_{SharedSum::NeverZero()};   // the bus's executor writes it

  // ---- the bus's executor's ----
  BusLinks links_;
  WaitQueue room_;

  // ---- executor 0's ----
  env::Logger& log_;
  BusOwner& owner_;
  BusSettings settings_;
  std::vector<Command> commands_;
  std::map<cluster::LinkId, Opened> open_;
  std::map<cluster::NodeId, Attempt> attempts_;
  uint64_t last_attempt_ = 0;
  cluster::BusMessage message_;
  std::map<cluster::LinkId, BusLinks::SendBuffer> send_buffers_;
  uint64_t dropped_by_limit_ = 0;
  cluster::BusTraffic traffic_;
  Instant shown_saving_at_ = Instant::Past();
  bool stopped_ = false;
};

}  // namespace norn::net
