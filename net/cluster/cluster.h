#pragma once
// A node's part in its cluster, wired together: carries bytes, files and time to the member (engine/cluster/member/member.h), and
// carries out what it asks for, in order.
//
// Lives on executor 0; calls say where else they may come from.

#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "engine/cluster/commands/cluster_commands.h"
#include "engine/cluster/flight/recorded_member.h"
#include "engine/command/cluster_control.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/node/node_slot_keys.h"
#include "net/cluster/bus_links.h"
#include "net/cluster/cluster_peers.h"
#include "net/cluster/discovery.h"
#include "net/cluster/flight_recorder.h"
#include "net/cluster/nodes_file_saver.h"
#include "net/cluster/plain_clients.h"
#include "net/cluster/shard_origin.h"
#include "net/cluster/slot_migration.h"
#include "net/cluster/steward.h"
#include "net/cluster/told_slots.h"
#include "net/cluster/upstream.h"
#include "net/replication/replication.h"

namespace norn::net {

class Cluster : public ClusterControl,
                private BusOwner,
                private cluster::ClusterHost,
                private SlotMigrationHost {
 public:
  // Requires: executor 0; cluster-enabled.
  Cluster(Node& node, Replication& replication, TlsEndpoint& tls);
  ~Cluster() override;

  // Reads the file of an earlier life, if there was one. Errors: it is damaged, or another server's. Before the data is loaded: a replica says so to
  // replication. Requires: a fiber. Parks.
  absl::Status Remember();
  // Enables synchronous replication if this node needs it. Requires: a fiber; the data is loaded, and replication has not started.
  // Parks.
  absl::Status PrepareSync();
  // The same for CONFIG SET; the error says why it cannot be switched on. Parks.
  absl::Status SwitchSync(const config::Options& after);
  // Goes on with that life, or begins a new one, listens and keeps time. Errors: the port is taken. Requires: a fiber; Remember
  // returned Ok; the data is loaded. Parks.
  absl::Status Start();
  // What the file is to say is on disk, unless the disk hangs. Before the planned end of the process. Parks.
  void SettleFile();
  // Links of the bus that speak the wrong language, after tls-cluster changed.
  void DropLinks() { bus_.DropAll(); }
  void Stop();
  // Checks the seeds of these options, and puts their secrets in force. After an error nothing has changed. Parks.
  absl::Status ApplySecrets(const config::Options& options);
  // A cluster-* option changed.
  void OnOptions(const config::Options& options);

  cluster::RecordedMember& member() override { return member_; }
  PeerDirectory& peers() { return peers_; }
  SlotMigrations& migrations() { return migrations_; }
  // `source` adds lines to Info. It runs on executor 0, and must not park.
  void SetInfoSource(std::function<std::string()> source) { more_info_ = std::move(source); }
  // Before Remember; it outlives this.
  void SetSteward(Steward& steward) { steward_ = &steward; }
  // Requires, for any duty: this node has no slots, no primary and no replica.
  void SetDuty(NodeDuty duty);
  // Carries out what the member asks for after a call of it from outside.
  void Pump() override;

  // ---- ClusterControl: from every executor ----
  void Run(ClusterOrder order, std::span<const std::string_view> words, Session& session,
           ReplyWriter& reply) override;
  NodeKeys Keys() override { return peers_.Keys(); }
  void NoteRefusedLink(std::string_view address, std::string_view why) override;
  ClusterLinks Links() override;
  std::string Info() override;
  std::string State() override;
  void Publish(bool sharded, std::string_view channel, std::string_view message) override;

 private:
  // ---- BusOwner ----
  void OnAccepted(cluster::LinkId link, const cluster::LinkFacts& facts) override;
  void OnConnected(const cluster::NodeId& node, cluster::LinkId link,
                   const cluster::LinkFacts& facts) override;
  void OnConnectFailed(const cluster::NodeId& node, bool refused) override;
  void OnLinkDown(cluster::LinkId link) override;
  void OnLinkCount(int change) override { node_.clients().CountLinks(change); }
  void OnBytes(cluster::LinkId link) override;
  void OnMessage(cluster::LinkId link, const cluster::BusMessage& message,
                 std::string_view bytes) override;

  // ---- cluster::ClusterHost ----
  SendBuffer SendBufferOf(cluster::LinkId link) override {
    return {bus_.BufferBytes(link), bus_.PendingBytes(link)};
  }
  uint64_t links_over_limit() override { return bus_.links_dropped_by_limit(); }
  cluster::BusTraffic traffic() override { return bus_.traffic(); }
  bool TakesWrites() override;
  bool IsChangingHands(SlotId slot) override;
  bool MayJoinSyncSet() override;

  // ---- synchronous replication (cluster_sync.cc) ----
  void JoinSync();
  bool Imports();
  std::optional<cluster::SyncFacts> SyncData();
  bool PromisesCommits();
  // Gives the data path the member's rule, and adds the data path's own refusal to `fence`.
  void PublishCommitRule(cluster::WriteFence& fence);
  bool MayGiveCopy();
  std::string_view SyncState();
  std::string SyncInfo();

  // ---- endpoint-only (endpoint_only.cc) ----
  // FailedPrecondition: the option is set, and the node has slots, a primary or keys. Parks.
  absl::Status CheckEndpointOnly();
  std::string EndpointOnlyInfo();

  // The level (features.h) of a replica that is a norn node of this cluster; else 0.
  uint16_t NornLevelOf(const ReplicaFacts& replica) const;
  absl::StatusOr<std::optional<cluster::NodesFile>> LoadFile();
  // FailedPrecondition: another server uses the file.
  absl::Status LockFile();
  absl::Status Listen();
  void DropOldAddress();
  cluster::MemberOptions OptionsFrom(const config::Options& options);
  cluster::DataFacts Data();
  void RunClock();
  void RunActions();
  // False: it parks, and so must be carried out on the actions' fiber.
  bool DoNow(const cluster::MemberAction& action);
  void DoParking(const cluster::MemberAction& action);
  bool LeavesAhead(const cluster::MemberAction& next);
  void NoteBehind(const cluster::MemberAction& behind);
  void SaveInTurn(uint64_t version);
  void Follow(const cluster::member_action::Follow& follow);
  // After a change of tls-replication: the primary has another port for it.
  void FollowAtOtherPort();
  void DropSlots(const cluster::SlotSet& slots) override { DropSlots(slots, Spare::kNothing); }
  enum class Spare : uint8_t { kNothing, kImports };
  void DropSlots(const cluster::SlotSet& slots, Spare spare);
  bool MayDrop(SlotId slot) const;
  void CarryOut() override;
  bool acting() const override { return acting_ || !turns_.empty(); }
  void DropAllKeys();
  // Of actions that need what runs here to be over. Those behind them, signs of life and leases among them, do not wait for a script.
  void DoInTurn(const cluster::MemberAction& next);
  void RunTurns();
  void PauseWrites();
  void TellWritesHeld();
  void Write(const cluster::member_action::Log& log);
  // A node that lost its disk comes back at its old address as a stranger, and its replicas must not copy its emptiness.
  bool Leads() const;
  // Parks while the cluster may replace a primary that lost its data with its process.
  void GiveWay();
  // Before FORGET or RESET: parks for a moment while the voters agree to go on without that node.
  void TakeVoteFirst(ClusterOrder order, std::span<const std::string_view> words);
  // Tells whether this node can no longer be elected with the data that it is about to drop. Never parks.
  bool MayDropData();
  void PublishRoutes();
  // Any executor's next command goes by what the member says now, whatever is being saved. Parks.
  void RouteByNow();
  void PublishFence();
  void RunHere(const cluster::ClusterCall& call);
  void TellOpenSlots();
  uint16_t BusPort();
  ExecutorState& state() { return node_.state(0); }
  const config::Options& options() { return node_.state(0).options(); }
  Instant Now() { return node_.env().clock().Now(); }
  WallTime Wall() { return node_.env().clock().Wall(); }

  Node& node_;
  Replication& replication_;
  std::optional<cluster::NodesFile> file_;  // until Start
  cluster::RecordedMember member_;
  ClusterLogins logins_{node_.state(0), member_};
  BusLinks bus_;
  NodeSlotKeys keys_{node_};
  ClusterPeers peers_{node_, member_, logins_};
  Discovery discovery_{
      node_, *this, member_, logins_, bus_.door(), [this] { Pump(); }, [this] { DropAllKeys(); }};
  ToldSlots told_slots_{member_, replication_};
  FlightRecorder flight_;
  ShardOrigin origin_;
  PlainClients plain_clients_{node_};
  Upstream upstream_{node_, replication_, *this, [this] { OnOptions(options()); }};
  std::function<std::string()> more_info_;
  Steward* steward_ = nullptr;
  NodeDuty duty_;
  SlotMigrations migrations_;
  NodesFileSaver saver_;
  std::deque<cluster::MemberAction> actions_;
  std::deque<cluster::MemberAction>
      turns_;  // taken from there, and waiting for a long script to end
  std::list<const cluster::SlotSet*> dropping_;  // of each DropSlots that is under way
  uint64_t pauses_ = 0;                          // PauseWrites and ResumeWrites so far
  uint16_t bus_port_ = 0;                        // by BusPort
  bool acting_ = false;                          // a fiber carries out actions
  std::optional<Instant> saving_since_;          // they wait for a save
  std::set<cluster::LinkId> links_behind_;       // on which this node is to be introduced then
  bool turning_ = false;                         // to another primary
  bool ended_ = false;
  bool follows_by_tls_ = false;
  bool step_due_ = false;  // replication has news for the member
  bool routes_posted_ = false;
  uint64_t routes_version_ = 0;
  cluster::WriteFence fence_;          // as it was published
  std::set<uint64_t> told_replicas_;   // those who were there when open slots were last told
  cluster::SlotSet open_at_replicas_;  // perhaps; no order in the stream has closed them
  int slot_orders_ = 0;                // SETSLOTs that replicas hear of before they are done here
  WaitQueue clock_;
  StreamOffset open_slots_told_at_ = -1;  // the end of the orders to told_replicas_
};

}  // namespace norn::net
