#pragma once
// Cluster: wires a node's part in its cluster together. It gives the member (engine/cluster/member/member.h) the bus's messages, the
// time and the CLUSTER commands; ActionRunner carries out what the member asks for. As a ShardWiring it connects the member to the
// node's real data, files and replication.
//
// Lives on executor 0; calls say where else they may come from.

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/cluster/commands/cluster_commands.h"
#include "engine/cluster/flight/recorded_member.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "engine/node/node_slot_keys.h"
#include "net/cluster/action_runner.h"
#include "net/cluster/bus_proxy.h"
#include "net/cluster/cluster_extension.h"
#include "net/cluster/cluster_peers.h"
#include "net/cluster/cluster_sync.h"
#include "net/cluster/cluster_view.h"
#include "net/cluster/discovery.h"
#include "net/cluster/disk_watch.h"
#include "net/cluster/flight_recorder.h"
#include "net/cluster/nodes_file_saver.h"
#include "net/cluster/plain_clients.h"
#include "net/cluster/shard_wiring.h"
#include "net/cluster/startup_file.h"
#include "net/cluster/term_recorder.h"
#include "net/cluster/thread_watch.h"
#include "net/cluster/upstream.h"
#include "net/migration/slot_migration.h"
#include "net/migration/told_slots.h"
#include "net/replication/replication.h"

namespace norn::net {

class Cluster : public ClusterView,
                private BusOwner,
                private cluster::ClusterHost,
                private SlotMigrationHost,
                private ShardWiring {
 public:
  // Requires: executor 0; cluster-enabled.
  Cluster(Node& node, Replication& replication, TlsEndpoint& tls);
  ~Cluster() override;

  // Reads nodes.conf and the files beside it. Errors: one is damaged, or another server uses it. Call it before the data is loaded, since
  // it tells replication whether this node is a replica. Requires: a fiber. Parks.
  absl::Status LoadFiles();
  // Enables synchronous replication if this node needs it. Requires: a fiber; the data is loaded, and replication has not started.
  // Parks.
  absl::Status PrepareSync() { return sync_.Prepare(startup_.file()); }
  // The same for CONFIG SET; the error says why it cannot be switched on. Parks.
  absl::Status SwitchSync(const config::Options& after) { return sync_.Switch(after); }
  // Joins the bus, unless a long load has done so, and lets the member act on the data. Errors: the port is taken, or nodes.conf
  // cannot be saved. Requires: a fiber;
  // LoadFiles returned Ok; the data is loaded. Parks.
  absl::Status Start();
  // Saves the latest state to nodes.conf, unless the disk hangs. Call it before a planned stop. Parks.
  void SettleFile();
  // Closes all bus links, whose TLS setting is out of date after a change of tls-cluster.
  void DropLinks() { bus_.DropAll(); }
  void Stop();
  // Checks the seeds of these options, and puts their secrets in force. After an error nothing has changed. Parks.
  absl::Status ApplySecrets(const config::Options& options);
  // A cluster-* option changed.
  void OnOptions(const config::Options& options);

  // Before Start; it outlives this.
  void AddExtension(ClusterExtension& extension) { extensions_.push_back(&extension); }

  // ---- ClusterView ----
  const cluster::Member* started_member() const override { return loaded_ ? &*member_ : nullptr; }
  PeerDirectory& peers() override { return peers_; }
  SlotMigrations& migrations() override { return migrations_; }
  cluster::RecordedMember& member() override { return member_; }
  void Pump() override;
  void SetDuty(NodeDuty duty) override;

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
  static constexpr Duration kTick = Duration::Millis(100);

  // ---- BusOwner ----
  void OnAccepted(cluster::LinkId link, const cluster::LinkFacts& facts) override;
  void OnConnected(const cluster::NodeId& node, cluster::LinkId link,
                   const cluster::LinkFacts& facts) override;
  void OnConnectFailed(const cluster::NodeId& node, bool refused) override;
  void OnLinkDown(cluster::LinkId link, bool is_orderly) override;
  void OnLinkCount(int change) override { node_.clients().CountLinks(change); }
  void OnLoginRefused(std::string_view address, std::string_view why) override {
    logins_.NoteRefused(address, why);
  }
  void OnBytes(cluster::LinkId link) override;
  void OnMessage(cluster::LinkId link, const cluster::BusMessage& message,
                 std::string_view bytes) override;

  // ---- cluster::ClusterHost ----
  SendBuffer SendBufferOf(cluster::LinkId link) override {
    const BusLinks::SendBuffer buffer = bus_.SendBufferOf(link);
    return {buffer.capacity_bytes, buffer.pending_bytes};
  }
  uint64_t links_over_limit() override { return bus_.links_dropped_by_limit(); }
  cluster::BusTraffic traffic() override { return bus_.traffic(); }
  cluster::BusCounters messages_at_reset() override { return messages_at_reset_; }
  bool TakesWrites() override;
  bool IsChangingHands(SlotId slot) override;
  bool MayJoinSyncSet() override;

  // ---- SlotMigrationHost ----
  void CarryOut() override { actions_.CarryOut(); }
  void DropSlots(const cluster::SlotSet& slots) override {
    dropper_.DropSlots(slots, SlotDropper::Spare::kNothing);
  }
  bool acting() const override { return actions_.acting(); }

  // ---- ShardWiring ----
  Instant Now() override { return node_.env().clock().Now(); }
  void StepSoon() override;
  bool ChangesPrimary() const override { return actions_.ChangesPrimary(); }
  cluster::DataFacts StorageFacts() override;
  bool IsDataDropped() override { return node_.replication_host().data_dropped(); }
  bool KeepsLog() override { return node_.replication_host().persistence().uses_log(); }
  void RequestSave() override { node_.replication_host().persistence().RequestSave(); }
  void BeforeTerm(const cluster::ShardRecovery::Term& term) override { terms_.BeforeTerm(term); }
  void ApplyCommitRule(cluster::WriteFence& fence) override;
  PrimaryFacts Primary() const override;
  void RetryLinkSoon() override { replication_.RetryLinkSoon(); }
  void DisconnectReplicas() override { replication_.DisconnectReplicas(); }

  // ---- ClusterHooks, where ShardWiring does not decide ----
  // True once this node can no longer be elected with the data that it is about to drop.
  bool MayDropData() override;
  bool ServesWithoutLink() override;
  PeerDirectory* Peers() override { return &peers_; }
  void OnFullSync(const LoadedSnapshot& snapshot) override;
  void OnResumed(bool new_id) override;
  void OnResetStats() override;

  // Opens the bus port, unless that is done. Parks.
  absl::Status OpenPort();
  absl::Status Listen();
  cluster::MemberOptions OptionsFrom(const config::Options& options);
  // Gives the member a step, with the present time and these facts. Call Pump afterwards.
  void StepMember(const cluster::DataFacts& data);
  void StepMember() { StepMember(Data()); }
  void StepBeforeNewLink();
  // Restores or creates the node's identity, and starts the bus and the timer. Requires that the port is open. Never parks.
  void JoinBus();
  void JoinBusDuringLoad();
  void RunClock();
  void WatchBusyTimes(Instant now);
  void JoinSync();
  void ExitAsClone();
  std::string EndpointOnlyInfo();
  // Before FORGET or RESET: parks for a moment while the voters agree to go on without that node.
  void TakeVoteFirst(ClusterOrder order, std::span<const std::string_view> words);
  void RunHere(const cluster::ClusterCall& call);
  uint16_t BusPort();
  ExecutorState& state() { return node_.state(0); }
  const config::Options& options() { return node_.state(0).options(); }
  WallTime Wall() { return node_.env().clock().Wall(); }

  Node& node_;
  Replication& replication_;
  cluster::RecordedMember member_;
  ClusterLogins logins_{node_.state(0), member_};
  BusProxy bus_;
  BusDoor seed_door_;  // for discovery
  NodeSlotKeys keys_{node_};
  ClusterPeers peers_;
  Discovery discovery_{node_,
                       *this,
                       member_,
                       logins_,
                       seed_door_,
                       [this] { Pump(); },
                       [this] { dropper_.DropAllKeys(); }};
  ToldSlots told_slots_{member_, replication_};
  FlightRecorder flight_;
  DiskWatch disk_watch_;
  ThreadWatch thread_watch_{node_.env().executor()};
  PlainClients plain_clients_{node_};
  Upstream upstream_;
  std::vector<ClusterExtension*> extensions_;
  NodeDuty duty_;
  SlotMigrations migrations_;
  NodesFileSaver saver_;
  uint16_t bus_port_ = 0;  // by BusPort
  cluster::BusCounters messages_at_reset_;
  enum class Port : uint8_t { kClosed, kOpening, kOpen };
  Port port_ = Port::kClosed;
  bool ended_ = false;
  bool loaded_ = false;
  bool step_due_ = false;  // replication has news for the member
  WaitQueue clock_;
  const ClusterContext context_{node_,       replication_, *this,  member_,
                                migrations_, upstream_,    ended_, loaded_};
  TermRecorder terms_{context_};
  StartupFile startup_{context_};
  SlotDropper dropper_{context_, keys_};
  SlotOrdersRelay slot_orders_{context_, told_slots_};
  ClusterSync sync_{context_, slot_orders_};
  RoutePublisher routes_{context_, plain_clients_};
  ActionRunner actions_{context_,
                        {.bus = bus_,
                         .peers = peers_,
                         .saver = saver_,
                         .routes = routes_,
                         .dropper = dropper_,
                         .slot_orders = slot_orders_,
                         .terms = terms_,
                         .timer = clock_,
                         .tick = kTick}};
};

}  // namespace norn::net
