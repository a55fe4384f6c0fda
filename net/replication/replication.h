#pragma once
// A node's replication, both sides, wired together: its stream, the feeds of its replicas, the link to its primary, and who
// waits for acknowledgements. State machines are in engine/replication, what only the node can do behind ReplicationHost.
//
// Lives on executor 0; calls say where else they may come from.

#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/command/replication_control.h"
#include "engine/node/node.h"
#include "engine/replication/host.h"
#include "engine/replication/primary.h"
#include "net/replication/ack_waits.h"
#include "net/replication/coordinated_failover.h"
#include "net/replication/feed_directory.h"
#include "net/replication/last_copy_guard.h"
#include "net/replication/replica_link.h"
#include "net/replication/replica_orders.h"
#include "net/replication/role_state.h"
#include "net/replication/standby.h"
#include "net/replication/sync_replication.h"
#include "net/replication/upstream_store.h"

namespace norn::net {

// The error for an order to promote a replica whose memory is empty.
inline constexpr std::string_view kDataDropped =
    "ERR This replica has dropped its data for a full sync that is not loaded yet. Restart it to "
    "load its own files.";

// Decides about orders to change the role where the cluster may follow an outside server.
class RoleKeeper {
 public:
  virtual ~RoleKeeper() = default;
  // REPLICAOF and FAILOVER. Both return the reply's line. Executor 0; both park.
  virtual std::string Order(const ReplicaOfRequest& request) = 0;
  virtual std::string HandOver(const FailoverRequest& request) = 0;
  // Returns the id of this node's shard; empty before the node has joined the bus.
  virtual std::string ShardName() = 0;
};

class Replication : public ReplicationControl, private LinkOwner {
 public:
  // Requires: executor 0.
  Replication(Node& node, ReplicationHost& host, TlsEndpoint& tls);

  // Begins to follow the primary of the configuration, if there is one, and to keep time. What was loaded at the start has been
  // given to stream() before (PrimaryStream::RestoreAs...). Requires: a fiber. Parks.
  void Start();
  // The journal's effects go here.
  PrimaryStream& stream() { return stream_; }
  SyncReplication& sync() { return sync_; }
  const ReplicaLink& link() const { return link_; }
  UpstreamStore& upstream() { return upstream_; }
  Standby& standby() { return standby_; }
  const StandbyTable& standbys() { return feeds_.standbys(); }
  // The own append log was synced further (ReplicationHost::LogSyncedOffset).
  void OnLogSynced();
  // Option repl-backlog-size changed.
  void OnBacklogSize(size_t bytes);
  // Option min-replicas-max-lag changed. Parks, but takes no token.
  void OnMaxLag(int64_t seconds);

  // As the process ends: leaves a replica's log at an exact position, and takes no more from the primary. Parks, a second at most.
  void FinishLog();

  // ---- for feeds, on executor 0 ----
  Admission Admit(ClientId id, const ReplicaFacts& facts, const SyncRequest& request);
  void Pull(ClientId id) { feeds_.Pull(id); }
  bool SetPort(ClientId id, FeedPort* port) { return feeds_.SetPort(id, port); }
  void OnSocketFull(ClientId id) { feeds_.OnSocketFull(id); }
  void Leave(ClientId id);
  void OnAlive(ClientId id) { feeds_.OnAlive(id); }
  void OnAck(ClientId id, const Ack& ack);
  // PSYNC ... FAILOVER: becomes a primary when the request names the own history. The refusal, or nothing. Parks.
  std::string TakeOver(const SyncRequest& request, const ReplicaFacts& facts);

  // ---- for the cluster, which decides about roles; on executor 0 ----
  // RoleState::SetHooks is how the cluster gives its ClusterHooks.
  RoleState& role() { return role_; }
  using DataPosition = RoleState::DataPosition;
  DataPosition Position() { return role_.Position(Now()); }
  // Park. Nothing happens when it is so already.
  void FollowOfShard(const std::string& host, int64_t port) { ChangeRole(host, port, kCluster); }
  void ExpectPrimary(PeerDirectory& peers, std::string id) { link_.Expect(peers, std::move(id)); }
  uint64_t streams_followed() const { return link_.streams(); }
  void DisconnectReplicas() { feeds_.DropAll(); }
  // The same, but standbys stay connected.
  void DisconnectMembers() { feeds_.DropReplicas(); }
  // Has replicas and standbys acknowledge the present end of the stream at once.
  void RequestAcks();
  void RetryLinkSoon() { link_.RetrySoon(); }
  void BecomePrimaryOfShard() { ChangeRole("", 0, kCluster); }
  // Once, before Start. `keeper` outlives this.
  void SetRoleKeeper(RoleKeeper& keeper);
  // For the keeper: follows a server outside the cluster, or none if the host is empty. Returns the reply's line. Parks.
  std::string FollowOutside(const std::string& host, int64_t port, std::string_view who);
  // Takes nothing more from the primary, until the next order to follow it or another. Parks.
  void SuspendLink();
  // Whom Start follows, by an earlier life's word, where `replicaof` names nobody: so that the history of the data that is loaded
  // goes on as a replica's. Before the data is read.
  void SetFirstPrimary(const std::string& host, int64_t port) {
    first_primary_ = {.host = host, .port = port};
  }
  void ThrottleForMove(double threads) { throttle_.LimitForMove(threads, Now()); }
  void HoldWrites(bool on) { host_.HoldWrites(on); }
  bool AwaitWrites(Instant deadline) { return host_.AwaitWrites(deadline); }
  // See ReplicaOrders.
  using Told = ReplicaOrders::Told;
  static bool Missed(Told told) { return ReplicaOrders::Missed(told); }
  Told TellReplicas(std::span<const std::string_view> words, Duration timeout) {
    return orders_.Tell(words, timeout);
  }
  void AppendOrder(std::span<const std::string_view> words) { orders_.Append(words); }
  std::set<uint64_t> OnlineReplicas() const { return orders_.OnlineReplicas(); }
  // Runs commands that no client sent, as a primary's stream would. Parks.
  void RunAsOrder(std::span<const StreamCommand> commands);

  // ---- ReplicationControl: from every executor ----
  bool following() override;
  std::string_view InactiveRole() override;
  ReplicationView View() override;
  ReplicationStats Stats() override;
  void ResetStats() override;
  std::string ReplicaOf(const ReplicaOfRequest& request) override;
  std::string Failover(const FailoverRequest& request) override;
  bool DropPrimaryLink() override;
  bool KnowsCopyClient(ClientId id) override;
  AckCounts AwaitAcks(Session& session, const AckWait& wait) override;
  void FinishFeeds() override;
  void ResumeFeeds() override;

 private:
  static constexpr std::string_view kCluster = "the cluster";

  // ---- LinkOwner ----
  void OnLinkUp(bool up) override;
  void OnHistoryChanged() override;
  void OnDataMissed() override;
  void OnFullSync(const LoadedSnapshot& snapshot) override { role_.hooks().OnFullSync(snapshot); }
  void OnResumed(bool new_id) override { role_.hooks().OnResumed(new_id); }
  void OnFailoverAnswer(std::string_view refusal) override;
  std::string StandbyId() override;
  void OnSourceWrites(std::string_view shard) override { feeds_.standbys().Forget(shard); }

  void StartWithoutCluster();
  bool FollowsMember() const { return !role_.is_primary() && !link_.expected_id().empty(); }
  // Returns why this node does not take over; empty if it does.
  std::string_view TakeoverRefusal(const SyncRequest& request, const ReplicaFacts& facts);
  // Counts the linked members that have acknowledged the stream up to `offset`.
  size_t CountMembers(StreamOffset offset);
  // Parks until so many have, for `patience` at most.
  void AwaitMembers(size_t count, StreamOffset offset, Duration patience);
  // REPLICAOF without a cluster. Parks.
  std::string OrderWithoutCluster(const ReplicaOfRequest& request);
  void RunCron();
  void Tick(Instant now);
  void EverySecond(Instant now);
  void WakeFeedsSoon();
  void UpdateThrottle(Instant now);
  void RefreshGates();
  std::string RedirectTarget();
  // Role changes, one at a time. Park.
  void BecomeReplica(const std::string& host, int64_t port, bool failover);
  void BecomePrimary();
  std::string ChangeRole(const std::string& host, int64_t port, std::string_view who);
  std::string BeginFailover(const FailoverRequest& request);
  void StepFailover(Instant now);
  void EndFailover(std::string_view why, bool aborted);
  ReplicationView ViewHere();
  ExecutorState& state() { return node_.state(0); }
  Instant Now() { return node_.env().clock().Now(); }

  Node& node_;
  ReplicationHost& host_;
  PrimaryStream stream_;
  FeedDirectory feeds_;
  AckWaits waits_;
  SyncReplication sync_;
  UpstreamStore upstream_{node_};
  ReplicaLink link_;
  RoleState role_{stream_, link_.status()};
  LastCopyGuard last_copy_{node_, stream_};
  Standby standby_;
  ThrottlePolicy throttle_{node_.executor_count()};
  Instant next_throttle_notice_ = Instant::Past();
  config::ReplicaOf first_primary_;
  int64_t max_lag_s_;  // min-replicas-max-lag
  ReplicationGates gates_;
  bool setting_gates_ = false;
  std::vector<char> following_;  // by executor, each touched there
  bool changing_role_ = false;
  bool link_suspended_ = false;
  RoleKeeper* keeper_ = nullptr;
  // When a shutdown began to write the final files. Replicas can resume only at their offset, so the stream stands still.
  std::optional<Instant> finishing_since_;
  WaitQueue role_turn_;
  ReplicaOrders orders_;
  StreamOffset acks_requested_at_ = -1;
  int64_t seconds_ = 0;
  Instant next_second_;
  CoordinatedFailover failover_{stream_.replicas()};
};

}  // namespace norn::net
