#include "net/cluster/cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include <array>
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/cluster/member/liveness_info.h"
#include "engine/command/errors.h"
#include "engine/command/shared_config_control.h"
#include "engine/command/table.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/families/reach.h"
#include "engine/fiber/spawn.h"
#include "net/cluster/member_options.h"
#include "net/wire/address_text.h"
#include "net/wire/zero.h"

namespace norn::net {

namespace input = cluster::input;

namespace {

// Two rounds of messages, each with a sync.
constexpr Duration kDismissalMax = Duration::Millis(500);
constexpr Duration kDismissalLook = Duration::Millis(1);
// Only a step renews the lease.
constexpr int64_t kStepsPerLeaseMin = 3;
constexpr std::string_view kWitnessLine = "This node is a witness: it only votes.";

// A word of `bind`.
bool IsLoopbackBind(std::string_view word) {
  if (word.starts_with('-')) word.remove_prefix(1);
  return word.starts_with("127.") || word == "::1" || word == "localhost";
}

// These need no data, so a node answers them as soon as it is on the bus.
bool OnlyReadsView(ClusterOrder order) {
  using enum ClusterOrder;
  return std::ranges::count(
             std::array{kInfo, kLinks, kMyId, kMyShardId, kNodes, kReplicas, kShards, kSlots},
             order) > 0;
}

bool OnlyReadsKeys(ClusterOrder order) {
  using enum ClusterOrder;
  return std::ranges::contains(
      std::array{kCountKeysInSlot, kGetKeysInSlot, kKeySlot, kScan, kSlotStats}, order);
}

bool HoldsTokens(std::span<const std::string_view> words, const Session& session) {
  const CommandSpec* const spec = ResolveCommand(words).spec;
  return session.executing || spec == nullptr || spec->placement != Placement::kHome;
}

}  // namespace

Cluster::Cluster(Node& node, Replication& replication, TlsEndpoint& tls)
    : ShardWiring(replication.role()),
      node_(node),
      replication_(replication),
      bus_(node.env(), node.state(0).log, tls, *this),
      seed_door_(node.env(), tls, bus_.settings(),
                 [this](std::string_view address, std::string_view why) {
                   logins_.NoteRefused(address, why);
                 }),
      peers_(node, tls, member_, logins_),
      flight_(node),
      upstream_(node, replication, tls, *this, [this] { OnOptions(options()); }),
      migrations_(node, replication, tls, peers_, *this),
      saver_(node.state(0), member_, [this] { routes_.PublishRoutes(); }),
      clock_(node.env().executor()) {}

Cluster::~Cluster() = default;

// ---- start ----

uint16_t Cluster::BusPort() {
  if (bus_port_ != 0) return bus_port_;  // stays when CONFIG SET port moves the clients' one
  const int64_t chosen = options().cluster_port;
  return bus_port_ =
             static_cast<uint16_t>(chosen != 0 ? chosen : ClientPort(options()) + kBusPortOffset);
}

absl::Status Cluster::OpenPort() {
  CHECK(port_ != Port::kOpening);
  if (port_ == Port::kOpen) return absl::OkStatus();
  port_ = Port::kOpening;
  absl::Status status = Listen();
  if (!status.ok()) bus_.CancelListening();
  port_ = status.ok() ? Port::kOpen : Port::kClosed;
  clock_.WakeAll();
  return status;
}

absl::Status Cluster::Listen() {
  bool listening = false;
  for (const std::string& word : std::vector(options().bind)) {
    const BindAddress bind = ParseBind(word, BusPort());
    const absl::Status status = bus_.Listen(bind.address, static_cast<int>(options().tcp_backlog));
    listening |= status.ok();
    if (status.ok() || bind.optional) continue;
    return absl::UnavailableError(fmt::format("Failed listening on port {} (cluster), aborting: {}",
                                              BusPort(), MessageOf(status)));
  }
  if (!listening) {
    return absl::UnavailableError(
        fmt::format("Failed listening on port {} (cluster), aborting.", BusPort()));
  }
  if (logins_.IsBusOpen() && !std::ranges::all_of(options().bind, IsLoopbackBind)) {
    state().log.Warning(
        "The cluster bus (port {}) is open to other machines without tls-cluster: whoever reaches "
        "it can change the cluster. Set cluster-secret, or let a firewall keep it to the nodes.",
        BusPort());
  }
  return absl::OkStatus();
}

absl::Status Cluster::ApplySecrets(const config::Options& options) {
  if (absl::Status seeds = CheckSeeds(options); !seeds.ok()) return seeds;
  if (absl::Status applied = logins_.Apply(options); !applied.ok()) return applied;
  if (member_ != nullptr) Pump();
  return absl::OkStatus();
}

absl::Status Cluster::LoadFiles() {
  constexpr int64_t kPortMax = 65535;
  if (options().cluster_port == 0 && ClientPort(options()) + kBusPortOffset > kPortMax) {
    return absl::InvalidArgumentError(
        "Cluster bus port number is too high: set port to at most 55535 or cluster-port.");
  }
  if (absl::Status applied = ApplySecrets(options()); !applied.ok()) return applied;
  if (absl::Status locked = startup_.Lock(); !locked.ok()) return locked;

  if (absl::Status loaded = logins_.Load(); !loaded.ok()) return loaded;
  if (absl::Status loaded = upstream_.Load(); !loaded.ok()) return loaded;
  if (absl::Status loaded = startup_.Load(); !loaded.ok()) return loaded;
  if (startup_.file()) logins_.SetRememberedId(startup_.file()->Myself().id.str());
  startup_.SetFirstPrimary(peers_);
  if (absl::Status loaded = terms_.Load(startup_.file()); !loaded.ok()) return loaded;
  if (startup_.MayJoinWhileLoading())
    SpawnFiber(node_.env().executor(), [this] { JoinBusDuringLoad(); });
  return absl::OkStatus();
}

void Cluster::JoinBus() {
  CHECK(port_ == Port::kOpen);
  actions_.NoteTls();
  startup_.DropOldAddress();
  env::Entropy& entropy = node_.env().entropy();
  const cluster::NodeId id = cluster::NodeId::Random(entropy);
  const cluster::ClusterShardId shard = cluster::ClusterShardId::Random(entropy);
  const uint64_t boot = entropy.Next();
  const uint64_t seed = entropy.Next();
  member_ = cluster::RecordedMember({.options = OptionsFrom(options()),
                                     .file = startup_.file(),
                                     .fresh_id = id,
                                     .fresh_shard = shard,
                                     .boot = boot,
                                     .seed = seed,
                                     .now = Now(),
                                     .wall = Wall()},
                                    &flight_.log());
  StepMember();
  bus_.SetSettings(logins_.TakeSettings(bus_).value());
  bus_.Start();
  env::Executor& executor = node_.env().executor();
  saver_.Start();
  SpawnFiber(executor, [this] { RunClock(); });
  SpawnFiber(executor, [this, boot] { flight_.Run(member_, boot); });
}

// The node with the most data loads for the longest time, and must not look dead meanwhile. A start that fails at once, or needs only a
// moment, tells nothing.
void Cluster::JoinBusDuringLoad() {
  const Persistence& persistence = node_.replication_host().persistence();
  while (!ended_ && member_ == nullptr) {
    node_.env().executor().Park(Now() + kTick);
    if (ended_ || !persistence.loading()) continue;
    if (!OpenPort().ok() || ended_) return;  // Start tries again, and reports it
    JoinBus();
    state().log.Notice("Joined the cluster bus while loading.");
  }
}

absl::Status Cluster::Start() {
  if (options().cluster_witness || duty_.witness) state().log.Notice("{}", kWitnessLine);
  if (absl::Status empty = startup_.CheckEndpointOnly(keys_); !empty.ok()) return empty;
  while (port_ == Port::kOpening) clock_.Wait(Instant::Never());
  // The port stays closed meanwhile: refused connections tell the peers that this node is gone.
  if (member_ == nullptr) startup_.HandleLostData(saver_);
  if (absl::Status open = OpenPort(); !open.ok()) return open;
  loaded_ = true;
  if (member_ != nullptr) {
    StepMember();
    StepSoon();
  } else {
    JoinBus();
  }
  startup_.Release();
  JoinSync();
  Pump();
  // A client that comes before the first view would be told nonsense.
  while (!routes_.has_routes() || saver_.saved_version() == 0) {
    if (absl::Status failed = saver_.FirstSaveError(); !failed.ok()) return failed;
    saver_.AwaitProgress(Now() + kTick);
  }
  // `norn-sim explain` would take a spare node that restarts for a primary.
  const cluster::ClusterNode& self = member_->view().self();
  if (self.is_primary() && !member_->view().HasSlots(self.shard) && !self.told.witness &&
      !options().endpoint_only && member_->view().nodes().size() > 1)
    state().log.Notice("This node has no slots, and follows no primary.");
  migrations_.imports().HideKeys();
  discovery_.Start(BusPort());
  return absl::OkStatus();
}

void Cluster::SettleFile() {
  if (member_ == nullptr) return;
  // The final snapshot may be the first with this shard's data, which the file must then say.
  StepMember();
  Pump();
  flight_.Settle();
  saver_.Settle();
  bus_.AwaitSent();
}

void Cluster::Stop() {
  ended_ = true;
  discovery_.Stop();
  saver_.Stop();
  migrations_.Stop();
  flight_.Stop();
  bus_.Stop();
}

cluster::MemberOptions Cluster::OptionsFrom(const config::Options& options) {
  return MemberOptionsFrom(options, BusPort(), upstream_.server(), duty_);
}

void Cluster::OnOptions(const config::Options& options) {
  if (member_ == nullptr) return;  // it will begin with them
  member_.Do(input::Options{.options = OptionsFrom(options), .now = Now()});
  if (replication_.sync().enabled()) {
    StepMember();
  }
  flight_.OnOptions();
  Pump();
}

void Cluster::SetDuty(NodeDuty duty) {
  duty_ = duty;
  if (member_ == nullptr) return;  // it will begin with it
  // Not by OptionsFrom: a CONFIG SET may have given the member options that are not in force yet.
  cluster::MemberOptions changed = member_->options();
  changed.witness = options().cluster_witness || duty.witness;
  changed.endpoint_only = options().endpoint_only || duty.retired;
  if (changed.witness && !member_->options().witness) state().log.Notice("{}", kWitnessLine);
  member_.Do(input::Options{.options = changed, .now = Now()});
  Pump();
}

// ---- time ----

void Cluster::StepMember(const cluster::DataFacts& data) {
  member_.Do(input::Step{.data = data, .now = Now(), .wall = Wall()});
}

cluster::DataFacts Cluster::StorageFacts() {
  Persistence& persistence = node_.replication_host().persistence();
  if (!loaded_)
    return {.loading = true,
            .keeps_files = true,
            .disk_stalled_for = disk_watch_.StallOfLoad(persistence, Now()),
            .files_are_leftover = !persistence.keeps_files(),
            .cannot_save = saver_.CannotSave(),
            .refuses_sync = sync_.by_default().IsRefused()};
  bool rebuilds = node_.state(0).indexes->Rebuilding();
  if (NORN_PLANTED("search-early-failover")) rebuilds = false;
  const bool exit_waits = member_ != nullptr && member_->view().self().is_primary() &&
                          member_->stop().phase() == cluster::StopPhase::kEnding;
  bool is_stuck = member_ != nullptr &&
                  thread_watch_.stall() >= cluster::BusyTimeMax(bus_.settings().node_timeout);
  if (NORN_PLANTED("stuck-thread-leads")) is_stuck = false;
  std::optional<cluster::SyncFacts> sync = sync_.Facts();
  if (sync) sync->is_busy = thread_watch_.stall() >= kTick;
  return {.has_data = !IsDataDropped(),
          .files_are_current = persistence.data_is_kept(),
          .sync = std::move(sync),
          .may_join_set = MayJoinSyncSet(),
          .rebuilds_indexes = rebuilds,
          .keeps_files = persistence.has_files(),
          .keeps_log = KeepsLog(),
          .disk_stalled_for =
              std::max(disk_watch_.StallOfWrites(persistence, options(), exit_waits, Now()),
                       StallOfTier(context_.node.state(0))),
          .replica_gaps = terms_.replica_lags() + persistence.saves_cut(),
          .files_are_leftover = !persistence.keeps_files(),
          .thread_is_stuck = is_stuck,
          .cannot_save = saver_.CannotSave(),
          .refuses_sync = sync_.by_default().IsRefused()};
}

void Cluster::StepSoon() {
  step_due_ = true;
  clock_.WakeAll();
}

void Cluster::RunClock() {
  Instant next = Now();
  while (!ended_) {
    const Instant now = Now();
    if (std::exchange(step_due_, false) || now >= next || now >= member_->next_at()) {
      if (loaded_) told_slots_.Tick(now);
      WatchBusyTimes(now);
      bus_.GiveUpOldAddresses(member_->view());
      peers_.links().Tick(now);
      logins_.Tick();
      StepMember();
      Pump();
      if (loaded_) {
        if (state().routes.is_primary) NoteLeading(TakesWrites());
        actions_.FollowAtOtherPort();
        slot_orders_.TellOpenSlots();
        terms_.Tick(now);
        sync_.by_default().Tick();
        plain_clients_.Tick(now);
        migrations_.Tick();
      }
      next = now + std::min(kTick, member_->options().election.lease() / kStepsPerLeaseMin);
      bus_.NoteStep(next);
    }
    // A deadline that has passed already must not make this spin.
    clock_.Wait(
        std::max(step_due_ ? now : std::min(next, member_->next_at()), now + Duration::Millis(1)));
  }
}

void Cluster::WatchBusyTimes(Instant now) {
  if (const std::optional<Instant> since = actions_.saving_since())
    bus_.NoteSaving(now - *since, now);
  if (!loaded_) return;
  // The in-sync set drops a member that acknowledges nothing for less than a second.
  thread_watch_.Tick(now, /*probes_often=*/replication_.sync().enabled());
  const auto is_busy = [&](const cluster::ClusterNode* node) {
    return member_->detector().IsBusy(node->id, now);
  };
  // A member of the shard acknowledges nothing while it is busy, and a voter agrees to no new set.
  if (!replication_.sync().enabled()) return;
  if (thread_watch_.stall() >= kTick || std::ranges::any_of(member_->view().in_order(), is_busy))
    replication_.sync().NoteBusyNode(now);
}

// ---- links ----

void Cluster::StepBeforeNewLink() {
  const cluster::DataFacts data = Data();
  if (HasStaleOffset(*member_, data)) StepMember(data);
}

void Cluster::OnAccepted(cluster::LinkId link, const cluster::LinkFacts& facts) {
  StepBeforeNewLink();
  member_.Do(input::Accepted{.link = link, .facts = facts, .now = Now()});
  Pump();
}

void Cluster::OnConnected(const cluster::NodeId& node, cluster::LinkId link,
                          const cluster::LinkFacts& facts) {
  StepBeforeNewLink();
  member_.Do(input::LinkUp{.node = node, .link = link, .facts = facts, .now = Now()});
  peers_.links().OnBusConnected(node.str());
  Pump();
}

void Cluster::OnConnectFailed(const cluster::NodeId& node, bool refused) {
  member_.Do(input::ConnectFailed{.node = node, .refused = refused, .now = Now()});
  Pump();
}

void Cluster::OnLinkDown(cluster::LinkId link, bool is_orderly) {
  member_.Do(input::LinkDown{.link = link, .now = Now(), .is_orderly = is_orderly});
  Pump();
}

void Cluster::OnBytes(cluster::LinkId link) {
  member_.Do(input::Bytes{.link = link, .now = Now()});
}

void Cluster::OnMessage(cluster::LinkId link, const cluster::BusMessage& message,
                        std::string_view bytes) {
  member_.Do(input::Message{
      .link = link, .bytes = bytes, .now = Now(), .wall = Wall(), .message = &message});
  if (!member_->clones().told_by().empty()) return ExitAsClone();
  Pump();
}

// A clone neither hands over nor saves: its files are not the node's, and it has no role to give up.
void Cluster::ExitAsClone() {
  state().log.Warning(
      "Another process runs as node {}, and still answers node {}. This process was started on a "
      "copy of its files, and exits. To add a node, start it in an empty directory. To move a "
      "node, "
      "stop the old process first.",
      member_->view().self().id.view(), member_->clones().told_by().view());
  Stop();
  node_.env().Exit(1);
}

// ---- what the member and replication ask ----

void Cluster::Pump() {
  if (const std::optional<BusSettings> settings = logins_.TakeSettings(bus_))
    bus_.SetSettings(*settings);
  actions_.Pump();
  for (ClusterExtension* extension : extensions_) extension->OnMemberInput();
}

void Cluster::JoinSync() {
  replication_.sync().Join(member_->view().self().id, [this] { StepSoon(); });
  replication_.sync().TellProcessesApart(member_->boot(),
                                         [this](const cluster::NodeId& id, uint64_t boot) {
                                           return member_->KnowsOtherProcess(id, boot);
                                         });
  replication_.sync().SetInfoSource([this] { return sync_.Info(fence()); });
}

bool Cluster::MayJoinSyncSet() { return replication_.sync().on() && options().sync_eligible; }

// Only keys of a slot that is not open are dropped, so those that are left would become part of the next import.
bool Cluster::IsChangingHands(SlotId slot) {
  if (migrations_.Busy(cluster::SlotSet::OfRange({slot, slot}))) return true;
  return keys_.KeysInSlot(slot, std::nullopt) > 0 &&
         (dropper_.IsDropping(slot) || actions_.WillDrop(slot));
}

bool Cluster::MayDropData() {
  if (member_ == nullptr) return true;
  // This step finds no data, and so ends a candidacy.
  StepMember();
  Pump();
  if (member_->view().self().is_primary()) return state().follows_outside;
  return !member_->election().manual_running();
}

bool Cluster::ServesWithoutLink() {
  return replication_.standby().is_active() && !IsDataDropped() &&
         replication_.link().status().error.empty();
}

void Cluster::OnFullSync(const LoadedSnapshot& snapshot) {
  ShardWiring::OnFullSync(snapshot);
  told_slots_.OnCopy(snapshot.open_slots, Now());
  if (member_ != nullptr) Pump();
}

void Cluster::OnResumed(bool new_id) {
  ShardWiring::OnResumed(new_id);
  if (new_id) told_slots_.OnNewHistory(Now());
  if (member_ != nullptr) Pump();
}

void Cluster::OnResetStats() {
  bus_.ResetStats();
  if (member_ != nullptr) messages_at_reset_ = member_->counters();
}

void Cluster::ApplyCommitRule(cluster::WriteFence& fence) {
  if (replication_.sync().enabled()) sync_.PublishCommitRule(fence);
}

ShardWiring::PrimaryFacts Cluster::Primary() const {
  const ReplicaLink& link = replication_.link();
  return {.id = link.expected_id(),
          .has_terms = link.primary_has_terms(),
          .resume_target = link.resume_target()};
}

// ---- commands ----

void Cluster::Run(ClusterOrder order, std::span<const std::string_view> words, Session& session,
                  ReplyWriter& reply) {
  ByteBuffer said;
  OnFiberAtZero(node_.env().executor(), [&] {
    ReplyWriter writer(said, reply.resp());
    for (ClusterExtension* extension : extensions_) {
      if (extension->RunClusterCommand(order, words, session, writer)) return;
    }
    // The start needs every token, so it is not waited for with one.
    if (!loaded_ && HoldsTokens(words, session)) return writer.Error(kStillLoading);
    // Clients are let in a moment before.
    while (!loaded_ && (member_ == nullptr || !OnlyReadsView(order)))
      saver_.AwaitProgress(Now() + kTick);
    if (order == ClusterOrder::kLinks) bus_.RefreshSendBuffers();
    cluster::AnswerWhen answer = cluster::AnswerWhen::kSaved;
    const uint64_t before = member_->file_versions().now;
    const uint64_t routes_before = member_->routes_version();
    // Whether a replica may take over, and who of two that do, is told by its data: not by what it had at its last step.
    if (order == ClusterOrder::kFailover) {
      if (node_.replication_host().data_dropped()) return writer.Error(kDataDropped);
      StepMember();
    }
    TakeVoteFirst(order, words);
    RunHere({.member = member_,
             .entropy = node_.env().entropy(),
             .host = *this,
             .keys = keys_,
             .session = session,
             .order = order,
             .words = words,
             .now = Now(),
             .wall = Wall(),
             .reply = writer,
             .answer = answer});
    if (!OnlyReadsKeys(order)) Pump();
    if (member_->routes_version() != routes_before) routes_.RouteByNow();
    if (session.user != nullptr && writer.errors() == 0) {
      for (ClusterExtension* extension : extensions_) extension->OnClusterCommand(order);
    }
    if (order == ClusterOrder::kReset) JoinSync();  // it may have another name
    if (order == ClusterOrder::kReset && writer.errors() == 0) node_.shared_config()->Forget();
    const bool leaves_shard = order == ClusterOrder::kReplicate && words.size() > 3;
    // A replica's keys are gone when it answers.
    if (order == ClusterOrder::kReset || leaves_shard) CarryOut();
    if (order == ClusterOrder::kReset && writer.errors() == 0 && upstream_.is_set())
      upstream_.Lead();
    if (answer == cluster::AnswerWhen::kSaved) {
      saver_.AwaitSaved(member_->file_versions().durable);
    } else if (member_->file_versions().now != before &&
               replication_.sync().data_id().needs_sync()) {
      // its data id outlives a power failure, so the order must
      saver_.AwaitSaved(member_->file_versions().now);
    } else if (member_->file_versions().now != before) {
      // A primary waits for its replica here, which need not outlive its process for the order to last: the primary's notes do.
      // It must if the replica's data id does.
      const bool may_lag = session.from_primary && !replication_.sync().data_id().needs_log();
      may_lag ? saver_.NoteSoon(member_->file_versions().now)
              : saver_.AwaitNoted(member_->file_versions().now);
    }
  });
  reply.Raw(said.view());
}

void Cluster::TakeVoteFirst(ClusterOrder order, std::span<const std::string_view> words) {
  const cluster::Topology& view = member_->view();
  const cluster::ClusterNode& self = view.self();
  const cluster::ClusterNode* leaving = nullptr;
  if (order == ClusterOrder::kForget) {
    const std::optional<cluster::NodeId> id = cluster::NodeId::Parse(words[2]);
    if (id && *id != self.id && *id != self.primary) leaving = view.Find(*id);
  } else if (order == ClusterOrder::kReset && !self.told.witness) {
    // A reset may be refused, so only a change that is due anyway is hurried.
    if (view.PrimaryOfShard(self.shard) == nullptr) leaving = &self;
  }
  if (leaving == nullptr || leaving->owns_slots() || !view.voters().IsVoter(*leaving)) return;
  if (leaving->health != cluster::Health::kUp) return;
  member_.Do(cluster::input::Dismiss{.id = leaving->id, .now = Now()});
  Pump();
  const Instant until = Now() + kDismissalMax;
  while (!ended_ && Now() < until && member_->election().proposes_voters()) {
    saver_.AwaitProgress(std::min(until, Now() + kDismissalLook));
  }
  // A reset closes the links, so the new table must have left.
  while (!ended_ && Now() < until && acting()) saver_.AwaitProgress(Now() + kDismissalLook);
}

void Cluster::RunHere(const cluster::ClusterCall& call) {
  std::string_view why = cluster::SingleShardRefusal(*member_, call.order);
  if (why.empty() && call.words.size() > 1)
    why = StandaloneRefusal(call.words[1], call.session, options());
  // PERSIST moves no slot, and a replica needs it before it leaves its shard.
  const bool persists = call.order == ClusterOrder::kSyncSlots && WordIs(call.words[2], "persist");
  if (!why.empty() && !persists) return call.reply.Error(why);
  if (migrations_.key_moves().Run(call) || migrations_.Run(call)) return;
  const KeyDiscards::Assignment assignment(migrations_.key_discards(), call);
  if (assignment.refused()) return;
  if (call.order == ClusterOrder::kSetSlot) return slot_orders_.RunSetSlot(call);
  const bool sets_role =
      call.order == ClusterOrder::kReset || call.order == ClusterOrder::kReplicate;
  if (!sets_role) return cluster::RunClusterCommand(call);
  // The tokens are not held for what the new role leads to.
  LockSet tokens(node_.env().executor(), state().partitions);
  tokens.Collect(EveryPartition(state().shard_count));
  cluster::RunClusterCommand(call);
}

void Cluster::NoteRefusedLink(std::string_view address, std::string_view why) {
  AtZero(node_.env().executor(), [&] { logins_.NoteRefused(address, why); });
}

ClusterLinks Cluster::Links() {
  ClusterLinks links;
  AtZero(node_.env().executor(), [&] { links = bus_.Totals(); });
  return links;
}

std::string Cluster::Info() {
  std::string info;
  AtZero(node_.env().executor(), [&] {
    if (!loaded_) {
      info = "cluster_recovery_wait:own-load\r\n";
      return;
    }
    info = migrations_.Info() + flight_.Info() + logins_.Info(bus_.CountLinksToRenew());
    info += discovery_.Info() + EndpointOnlyInfo() + sync_.by_default().Info();
    for (ClusterExtension* extension : extensions_) info += extension->ClusterInfoLines();
    info += fmt::format("cluster_replica_link_broken:{:d}\r\n",
                        member_->view().self().data.link_broken);
    info += cluster::LivenessInfo(*member_, Now());
    info += fmt::format("cluster_elections_won:{}\r\n", member_->election().won());
    info += fmt::format("cluster_clones_refused:{}\r\n", member_->clones().refused());
    const cluster::ShardRecovery& recovery = member_->recovery();
    info += fmt::format(
        "cluster_data_term:{}\r\ncluster_data_offset:{}\r\ncluster_recovery_wait:{}\r\ncluster_"
        "disk_stalled:{:d}\r\ncluster_aside_files:{}\r\n",
        recovery.Position().reign, recovery.Position().offset, recovery.WaitName(),
        recovery.State().disk_stalled || recovery.State().cannot_save,
        node_.replication_host().persistence().aside_files());
    info += node_.shared_config()->Info();
    if (options().cluster_single_shard) {
      info += fmt::format("cluster_single_shard:1\r\ncluster_follows_outside:{:d}\r\n",
                          upstream_.is_set());
    }
    const auto is_witness = [](const auto& entry) { return entry.second.told.witness; };
    if (const auto witnesses = std::ranges::count_if(member_->view().nodes(), is_witness)) {
      info += fmt::format("cluster_witness:{:d}\r\ncluster_witnesses:{}\r\n",
                          member_->options().witness, witnesses);
    }
    const Instant now = node_.env().clock().Now();
    const Instant until = member_->election().WritableUntil();
    if (member_->view().self().is_primary() && until != Instant::Never()) {
      info += fmt::format("cluster_lease_milliseconds:{}\r\n",
                          until > now ? (until - now).millis() : 0);
    }
  });
  return info;
}

std::string Cluster::EndpointOnlyInfo() {
  const auto count = std::ranges::count_if(
      member_->view().nodes(), [](const auto& entry) { return entry.second.told.endpoint_only; });
  if (count == 0) return {};
  return fmt::format("cluster_endpoint_only:{:d}\r\ncluster_endpoint_only_nodes:{}\r\n",
                     options().endpoint_only, count);
}

std::string Cluster::State() {
  std::string lines;
  AtZero(node_.env().executor(), [&] {
    if (loaded_) lines = cluster::ClusterInfo(*member_, *this);
  });
  return lines;
}

void Cluster::Publish(bool sharded, std::string_view channel, std::string_view message) {
  if (!sharded) node_.pubsub().feeds().TellMessage(channel, message);
  PostCall(node_.env().executor(), 0,
           [this, sharded, channel = std::string(channel), message = std::string(message)] {
             if (member_ == nullptr || ended_) return;
             member_.Publish(sharded, channel, message, Now(), Wall());
             Pump();
           });
}

// ---- what executors know ----

// What executors go by, which is older than the view while actions wait for a save.
bool Cluster::TakesWrites() {
  const cluster::SlotRoutes& routes = state().routes;
  const bool leads = routes.is_primary && routes.self != cluster::kNoRoute;
  return routes.state.ok && (!leads || Now() < state().fence.until);
}

}  // namespace norn::net
