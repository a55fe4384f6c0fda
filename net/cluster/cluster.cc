#include "net/cluster/cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/overloaded.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/errors.h"
#include "engine/command/spread_control.h"
#include "engine/command/table.h"
#include "engine/fiber/spawn.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/gather.h"
#include "engine/shard/index_service.h"
#include "engine/shard/routing.h"
#include "engine/shard/subscriptions.h"
#include "engine/shard/token_set.h"
#include "net/wire/address_text.h"
#include "net/wire/zero.h"

namespace norn::net {

namespace action = cluster::member_action;
namespace input = cluster::input;

namespace {

constexpr Duration kTick = Duration::Millis(100);
constexpr int64_t kBusPortOffset = 10000;
// Of times that an option may make longer than any clock: eleven days, and what is derived from them still fits.
constexpr int64_t kTimeMaxMs = 1'000'000'000;

// The one that nodes tell each other first, and that the bus port follows.
int64_t ClientPort(const config::Options& options) {
  return options.tls_cluster ? options.tls_port : options.port;
}

// A word of `bind`.
bool IsLoopbackBind(std::string_view word) {
  if (word.starts_with('-')) word.remove_prefix(1);
  return word.starts_with("127.") || word == "::1" || word == "localhost";
}

// The controller places replicas itself, and a node that it has emptied must not copy another shard.
bool ReplicasMigrate(const config::Options& options) {
  return options.cluster_allow_replica_migration && !options.elastic_shards.on();
}

bool HoldsTokens(std::span<const std::string_view> words, const Session& session) {
  const CommandSpec* const spec = ResolveCommand(words).spec;
  return session.executing || spec == nullptr || spec->placement != Placement::kHome;
}

}  // namespace

Cluster::Cluster(Node& node, Replication& replication, TlsEndpoint& tls)
    : node_(node),
      replication_(replication),
      bus_(node.env(), node.state(0).log, tls, logins_, *this),
      flight_(node),
      origin_(node, member_),
      migrations_(node, replication, tls, peers_, *this),
      saver_(node.state(0), member_, [this] { PublishRoutes(); }),
      clock_(node.env().executor()) {
  replication.SetCopyListener([this](const LoadedSnapshot& copy) {
    told_slots_.OnCopy(copy.open_slots, Now());
    if (member_ != nullptr) Pump();
  });
  replication.SetResumeListener([this](std::string_view origin, bool new_id) {
    origin_.OnResume(origin);
    if (new_id) told_slots_.OnNewHistory(Now());
    if (member_ != nullptr) Pump();
  });
}

Cluster::~Cluster() = default;

// ---- start ----

uint16_t Cluster::BusPort() {
  if (bus_port_ != 0) return bus_port_;  // stays when CONFIG SET port moves the clients' one
  const int64_t chosen = options().cluster_port;
  return bus_port_ =
             static_cast<uint16_t>(chosen != 0 ? chosen : ClientPort(options()) + kBusPortOffset);
}

absl::StatusOr<std::optional<cluster::NodesFile>> Cluster::LoadFile() {
  absl::StatusOr<cluster::NodesFile> file = cluster::LoadNodesFile(
      node_.env().disk(), options().cluster_config_file, options().tls_cluster);
  if (file.ok()) return std::optional(*std::move(file));
  if (absl::IsNotFound(file.status())) return std::optional<cluster::NodesFile>();
  return absl::InvalidArgumentError(
      fmt::format("Unrecoverable error: corrupted cluster config file \"{}\": {}",
                  options().cluster_config_file, MessageOf(file.status())));
}

absl::Status Cluster::Listen() {
  bool listening = false;
  for (const std::string& word : options().bind) {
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
  if (!options().tls_cluster && !logins_.has_secret() &&
      !std::ranges::all_of(options().bind, IsLoopbackBind)) {
    state().log.Warning(
        "The cluster bus (port {}) is open to other machines without tls-cluster: whoever reaches "
        "it can change the cluster. Set cluster-secret, or let a firewall keep it to the nodes.",
        BusPort());
  }
  return absl::OkStatus();
}

// The file has the address of the last life. If clients cannot reach this node there any more, it names none until a peer has
// reached it; they then use the one that they came by.
void Cluster::DropOldAddress() {
  if (!file_) return;
  const cluster::NodeId self = file_->Myself().id;
  cluster::IpText& ip = std::ranges::find(file_->nodes, self, &cluster::NodeLine::id)->ip;
  if (ip.empty()) return;
  const std::string address = AddressText(ip.view(), 0);
  const auto covers = [&](const std::string& word) {
    const std::string bound = ParseBind(word, 0).address;
    return bound == address || bound == "0.0.0.0:0" || bound == "[::]:0";
  };
  // Only an address of this machine can be listened on.
  if (std::ranges::none_of(options().bind, covers) ||
      absl::IsNotFound(node_.env().network().Listen(address, {}).status())) {
    ip = {};
  }
}

// A file of its own holds the lock: the config file itself is replaced by each save.
absl::Status Cluster::LockFile() {
  const std::string& path = options().cluster_config_file;
  const absl::Status locked = node_.env().disk().Lock(path + ".lock");
  if (locked.ok()) return locked;
  if (!absl::IsFailedPrecondition(locked)) {
    return absl::InvalidArgumentError(
        fmt::format("Can't lock the cluster config file: {}", MessageOf(locked)));
  }
  return absl::FailedPreconditionError(
      fmt::format("Sorry, the cluster configuration file {} is already used by a different Cluster "
                  "node. Please make sure that different nodes use different cluster configuration "
                  "files.",
                  path));
}

absl::Status Cluster::ApplySecrets(const config::Options& options) {
  if (absl::Status seeds = CheckSeeds(options); !seeds.ok()) return seeds;
  if (absl::Status applied = logins_.Apply(options); !applied.ok()) return applied;
  bus_.OnSecrets();
  return absl::OkStatus();
}

absl::Status Cluster::Remember() {
  if (absl::Status applied = ApplySecrets(options()); !applied.ok()) return applied;
  if (absl::Status locked = LockFile(); !locked.ok()) return locked;
  if (absl::Status loaded = origin_.Load(); !loaded.ok()) return loaded;
  if (absl::Status loaded = upstream_.Load(); !loaded.ok()) return loaded;
  absl::StatusOr<std::optional<cluster::NodesFile>> file = LoadFile();
  if (!file.ok()) return file.status();
  file_ = *std::move(file);
  if (file_) logins_.SetRememberedId(file_->Myself().id.str());
  if (file_ && file_->Myself().replica_of.empty() && upstream_.is_set()) {
    node_.replication_host().SetStartsAsReplica();
    replication_.SetFirstPrimary(upstream_.server().host, upstream_.server().port);
  }
  if (!file_ || file_->Myself().replica_of.empty()) return absl::OkStatus();
  const cluster::NodeId& primary = file_->Myself().replica_of;
  for (const cluster::NodeLine& line : file_->nodes) {
    const bool reachable = (line.flags & cluster::node_flag::kNoAddress) == 0;
    if (line.id != primary || !reachable || line.ip.empty()) continue;
    const bool tls = options().tls_replication;
    node_.replication_host().SetStartsAsReplica();
    replication_.ExpectPrimary(peers_, primary.str());
    replication_.SetFirstPrimary(line.ip.str(), tls ? line.tls_port : line.tcp_port);
  }
  return absl::OkStatus();
}

absl::Status Cluster::Start() {
  constexpr int64_t kPortMax = 65535;
  if (options().cluster_port == 0 && ClientPort(options()) + kBusPortOffset > kPortMax) {
    return absl::InvalidArgumentError(
        "Cluster bus port number is too high: set port to at most 55535 or cluster-port.");
  }
  follows_by_tls_ = options().tls_replication;
  replication_.SetAdmission([this] { return member_ != nullptr && Leads(); });
  replication_.SetKinship([this](const ReplicaFacts& replica) { return NornLevelOf(replica) > 0; });
  replication_.SetCopyPermission([this] { return member_ != nullptr && MayGiveCopy(); });
  replication_.SetDropPermission([this] { return MayDropData(); });
  replication_.SetResumePermission(
      [this] { return member_ != nullptr && !member_->election().holds_back(); });
  if (options().cluster_witness) state().log.Notice("This node is a witness: it only votes.");
  if (absl::Status empty = CheckEndpointOnly(); !empty.ok()) return empty;
  GiveWay();
  DropOldAddress();
  if (absl::Status listening = Listen(); !listening.ok()) return listening;
  env::Entropy& entropy = node_.env().entropy();
  const cluster::NodeId id = cluster::NodeId::Random(entropy);
  const cluster::ClusterShardId shard = cluster::ClusterShardId::Random(entropy);
  const uint64_t boot = entropy.Next();
  const uint64_t seed = entropy.Next();
  const std::optional<uint64_t> log_term = origin_.TermOfLog(file_);
  member_ = cluster::RecordedMember({.options = OptionsFrom(options()),
                                     .file = std::exchange(file_, {}),
                                     .fresh_id = id,
                                     .fresh_shard = shard,
                                     .boot = boot,
                                     .seed = seed,
                                     .now = Now(),
                                     .wall = Wall()},
                                    &flight_.log());
  // A snapshot may be older than the order to follow another shard's primary.
  std::optional<DataOrigin> loaded = node_.replication_host().loaded_origin();
  if (log_term) loaded = {.shard = member_->view().self().shard.str(), .reign = log_term};
  if (loaded) {
    member_.Do(input::DataLoaded{.shard = loaded->shard, .reign = loaded->reign, .now = Now()});
  }
  node_.replication_host().SetDataOrigin([this] {
    return DataOrigin{.shard = member_->DataShard().str(), .reign = member_->DataReign()};
  });
  JoinSync();
  env::Executor& executor = node_.env().executor();
  saver_.Start();
  SpawnFiber(executor, [this] { RunClock(); });
  SpawnFiber(executor, [this, boot] { flight_.Run(member_, boot); });
  Pump();
  // A client that comes before the first view would be told nonsense.
  while (!routes_posted_ || saver_.saved_version() == 0) saver_.AwaitProgress(Now() + kTick);
  migrations_.imports().HideKeys();
  discovery_.Start(BusPort());
  return absl::OkStatus();
}

uint16_t Cluster::NornLevelOf(const ReplicaFacts& replica) const {
  if (member_ == nullptr) return 0;
  for (const auto& [id, node] : member_->view().nodes()) {
    const cluster::NodeEndpoint& endpoint = node.endpoint;
    const bool same_port =
        endpoint.port == replica.listening_port || endpoint.tls_port == replica.listening_port;
    const bool found = endpoint.ip == replica.ip() && same_port;
    if (found && node.told.norn_level > 0) return node.told.norn_level;
  }
  return 0;
}

void Cluster::SettleFile() {
  if (member_ == nullptr) return;
  // The final snapshot may be the first with this shard's data, which the file must then say.
  member_.Do(input::Step{.data = Data(), .now = Now(), .wall = Wall()});
  Pump();
  flight_.Settle();
  saver_.Settle();
}

void Cluster::Stop() {
  ended_ = true;
  discovery_.Stop();
  saver_.Stop();
  migrations_.Stop();
  flight_.Stop();
  bus_.StopListening();
  bus_.CloseAll();
}

cluster::MemberOptions Cluster::OptionsFrom(const config::Options& o) {
  cluster::MemberOptions result;
  const Duration timeout =
      Duration::Millis(std::clamp<int64_t>(o.cluster_node_timeout, 1, kTimeMaxMs));
  result.topology.node_timeout = timeout;
  result.topology.allow_replica_migration = ReplicasMigrate(o);
  result.topology.require_full_coverage = o.cluster_require_full_coverage || o.cluster_single_shard;
  result.topology.ping_interval =
      std::min(Duration::Millis(std::min<int64_t>(o.cluster_ping_interval, kTimeMaxMs)), timeout);
  result.topology.forget_ttl = Duration::Seconds(
      static_cast<int64_t>(std::min<uint64_t>(o.cluster_blacklist_ttl, kTimeMaxMs)));
  result.election.node_timeout = timeout;
  result.election.manual_timeout = Duration::Millis(o.cluster_manual_failover_timeout);
  result.election.validity_factor = o.cluster_replica_validity_factor;
  result.election.replica_ping_period = Duration::Seconds(o.repl_ping_replica_period);
  result.no_failover = o.cluster_replica_no_failover;
  result.election.sync = {.target = o.target_sync_replicas, .minimum = o.min_sync_replicas};
  if (upstream_.is_set()) result.election.sync = {};  // that server acknowledges the writes
  result.single_shard = o.cluster_single_shard;
  result.sentinel = {.port = static_cast<uint16_t>(o.sentinel_port),
                     .tls_port = static_cast<uint16_t>(o.sentinel_tls_port),
                     .upstream_host = upstream_.server().host,
                     .upstream_port = static_cast<uint16_t>(upstream_.server().port)};
  result.witness = o.cluster_witness || duty_.witness;
  result.endpoint_only = o.endpoint_only || duty_.retired;
  result.old_bus = o.cluster_old_bus;
  result.allow_replica_migration = ReplicasMigrate(o);
  result.migration_barrier =
      static_cast<uint32_t>(std::max(o.cluster_migration_barrier, o.min_sync_replicas));
  const auto port = [](int64_t announced, int64_t real) {
    return static_cast<uint16_t>(announced != 0 ? announced : real);
  };
  result.announced = {.ip = o.cluster_announce_ip,
                      .port = port(o.cluster_announce_port, o.port),
                      .tls_port = port(o.cluster_announce_tls_port, o.tls_port),
                      .bus_port = port(o.cluster_announce_bus_port, BusPort())};
  result.hostname = o.cluster_announce_hostname;
  result.human_name = o.cluster_announce_human_nodename;
  result.client_ipv4 = o.cluster_announce_client_ipv4;
  result.client_ipv6 = o.cluster_announce_client_ipv6;
  result.client_port = static_cast<uint16_t>(o.cluster_announce_client_port);
  result.client_tls_port = static_cast<uint16_t>(o.cluster_announce_client_tls_port);
  if (cluster::PingExtensions::MayCarry(o.availability_zone)) result.zone = o.availability_zone;
  result.tls = o.tls_cluster;
  result.preferred_endpoint = o.cluster_preferred_endpoint_type == config::EndpointType::kHostname
                                  ? cluster::MemberOptions::Endpoint::kHostname
                              : o.cluster_preferred_endpoint_type == config::EndpointType::kUnknown
                                  ? cluster::MemberOptions::Endpoint::kUnknown
                                  : cluster::MemberOptions::Endpoint::kIp;
  return result;
}

void Cluster::OnOptions(const config::Options& options) {
  if (member_ == nullptr) return;  // it will begin with them
  member_.Do(input::Options{.options = OptionsFrom(options), .now = Now()});
  if (replication_.sync().enabled()) {
    member_.Do(input::Step{.data = Data(), .now = Now(), .wall = Wall()});
  }
  flight_.OnOptions();
  steward_->OnOptions(options);
  Pump();
}

void Cluster::SetDuty(NodeDuty duty) {
  duty_ = duty;
  if (member_ == nullptr) return;  // it will begin with it
  // Not by OptionsFrom: a CONFIG SET may have given the member options that are not in force yet.
  cluster::MemberOptions changed = member_->options();
  changed.witness = options().cluster_witness || duty.witness;
  changed.endpoint_only = options().endpoint_only || duty.retired;
  member_.Do(input::Options{.options = changed, .now = Now()});
  Pump();
}

// ---- time ----

cluster::DataFacts Cluster::Data() {
  const Replication::DataPosition data = replication_.Position();
  // Until an order to follow is carried out, replication speaks of the primary before: its data is not the new shard's (copied_promotions).
  const auto follows = [](const auto& next) {
    return std::holds_alternative<action::Follow>(next);
  };
  const bool turns =
      turning_ || std::ranges::any_of(actions_, follows) || std::ranges::any_of(turns_, follows);
  bool rebuilds = node_.state(0).indexes->Rebuilding();
  if (NORN_PLANTED("search-early-failover")) rebuilds = false;
  return {.has_data = data.has_data,
          .offset = data.offset,
          .data_age = data.age,
          .synced_since = data.synced && !turns,
          .link_up = data.link_up && !turns,
          .survives_restart = node_.replication_host().DataIsKept(),
          .sync = SyncData(),
          .may_join_set = MayJoinSyncSet(),
          .rebuilds_indexes = rebuilds};
}

void Cluster::RunClock() {
  Instant next = Now();
  while (!ended_) {
    const Instant now = Now();
    if (std::exchange(step_due_, false) || now >= next || now >= member_->next_at()) {
      told_slots_.Tick(now);
      bus_.GiveUpOldAddresses(member_->view());
      member_.Do(input::Step{.data = Data(), .now = now, .wall = Wall()});
      Pump();
      FollowAtOtherPort();
      TellOpenSlots();
      origin_.Tick();
      plain_clients_.Tick(now);
      migrations_.Tick();
      next = now + kTick;
    }
    // A deadline that has passed already must not make this spin.
    clock_.Wait(
        std::max(step_due_ ? now : std::min(next, member_->next_at()), now + Duration::Millis(1)));
  }
}

// ---- links ----

// A primary that has restarted compares its files with the first offset that a replica reports on a new link. So that may not be the
// offset of the last tick.
static void RefreshReplicaOffset(cluster::RecordedMember& member, const input::Step& step) {
  const cluster::ClusterNode& self = member->view().self();
  if (!self.is_primary() && self.history.offset != step.data.offset) member.Do(step);
}

void Cluster::OnAccepted(cluster::LinkId link, const cluster::LinkFacts& facts) {
  RefreshReplicaOffset(member_, {.data = Data(), .now = Now(), .wall = Wall()});
  member_.Do(input::Accepted{.link = link, .facts = facts, .now = Now()});
  Pump();
}

void Cluster::OnConnected(const cluster::NodeId& node, cluster::LinkId link,
                          const cluster::LinkFacts& facts) {
  RefreshReplicaOffset(member_, {.data = Data(), .now = Now(), .wall = Wall()});
  member_.Do(input::LinkUp{.node = node, .link = link, .facts = facts, .now = Now()});
  Pump();
}

void Cluster::OnConnectFailed(const cluster::NodeId& node, bool refused) {
  member_.Do(input::ConnectFailed{.node = node, .refused = refused, .now = Now()});
  Pump();
}

void Cluster::OnLinkDown(cluster::LinkId link) {
  member_.Do(input::LinkDown{.link = link, .now = Now()});
  Pump();
}

void Cluster::OnBytes(cluster::LinkId link) {
  member_.Do(input::Bytes{.link = link, .now = Now()});
}

void Cluster::OnMessage(cluster::LinkId link, const cluster::BusMessage& message,
                        std::string_view bytes) {
  member_.Do(input::Message{
      .link = link, .bytes = bytes, .now = Now(), .wall = Wall(), .message = &message});
  Pump();
}

// ---- actions ----

void Cluster::Pump() {
  for (cluster::MemberAction& next : member_.TakeActions()) {
    if (!LeavesAhead(next)) actions_.push_back(std::move(next));
  }
  if (member_->next_at() <= Now() + kTick) clock_.WakeAll();
  PublishFence();
  if (acting_) return;
  while (!actions_.empty() && DoNow(actions_.front())) actions_.pop_front();
  PublishRoutes();
  if (actions_.empty()) return;
  acting_ = true;
  SpawnFiber(node_.env().executor(), [this] { RunActions(); });
}

// A2 of member.h.
bool Cluster::LeavesAhead(const cluster::MemberAction& next) {
  const auto* send = std::get_if<action::Send>(&next);
  if (!saving_since_ || send == nullptr) return false;
  const Duration patience = Duration::Millis(options().cluster_node_timeout) / 2;
  const bool alive = send->turn == action::Send::Turn::kSignOfLife;
  if (alive && Now() - *saving_since_ < patience && !links_behind_.contains(send->link)) {
    return DoNow(next);
  }
  NoteBehind(next);
  return false;
}

void Cluster::NoteBehind(const cluster::MemberAction& behind) {
  const auto* send = std::get_if<action::Send>(&behind);
  if (send != nullptr && send->turn == action::Send::Turn::kIntroduces) {
    links_behind_.insert(send->link);
  }
}

void Cluster::SaveInTurn(uint64_t version) {
  links_behind_.clear();
  for (const cluster::MemberAction& behind : actions_) NoteBehind(behind);
  saving_since_ = Now();
  saver_.AwaitSaved(version);
  saving_since_.reset();
}

void Cluster::RunActions() {
  while (!actions_.empty() && !ended_) {
    const cluster::MemberAction next = std::move(actions_.front());
    actions_.pop_front();
    if (!DoNow(next)) DoParking(next);
    PublishFence();
    PublishRoutes();
  }
  acting_ = false;
  migrations_.imports().OnRoutes();
}

bool Cluster::DoNow(const cluster::MemberAction& next) {
  const auto now =
      Overloaded{[this](const action::Send& send) {
                   bus_.Send(send.link, send.bytes, BusSendBytesMax(state()));
                   return true;
                 },
                 [this](const action::Close& close) {
                   bus_.Close(close.link);
                   return true;
                 },
                 [this](const action::Connect& connect) {
                   const Duration patience =
                       Duration::Millis(std::max<int64_t>(options().cluster_node_timeout, 1));
                   const bool is_member = member_->view().Find(connect.node) != nullptr;
                   bus_.Connect(connect.node, is_member, connect.ip, connect.bus_port, patience);
                   return true;
                 },
                 [this](const action::Log& log) {
                   Write(log);
                   return true;
                 },
                 [this](const action::Save& save) {
                   saver_.Save(save);
                   return !save.durable || saver_.saved_version() >= save.version;
                 },
                 [this](const action::Deliver& deliver) {
                   node_.pubsub().DeliverFromBus(deliver.sharded, deliver.channel, deliver.message);
                   return true;
                 },
                 []<OneOf<action::Follow, action::BecomePrimary, action::PauseWrites,
                          action::ResumeWrites, action::DropSlots, action::DropAllKeys>
                        Parking>(const Parking&) { return false; }};
  return std::visit(now, next);
}

bool Cluster::Leads() const {
  const cluster::ClusterNode& self = member_->view().self();
  return member_->view().HoldsSlots(self) || !member_->view().ReplicasOf(self.id).empty();
}

void Cluster::Write(const action::Log& log) {
  env::Logger& to = state().log;
  switch (log.level) {
    case action::Log::Level::kDebug:
      return to.Debug("{}", log.line);
    case action::Log::Level::kVerbose:
      return to.Verbose("{}", log.line);
    case action::Log::Level::kNotice:
      return to.Notice("{}", log.line);
    case action::Log::Level::kWarning:
      return to.Warning("{}", log.line);
  }
}

// ---- commands ----

void Cluster::Run(ClusterOrder order, std::span<const std::string_view> words, Session& session,
                  ReplyWriter& reply) {
  ByteBuffer said;
  OnFiberAtZero(node_.env().executor(), [&] {
    if (order == ClusterOrder::kElastic) {
      ReplyWriter writer(said, reply.resp());
      return steward_->Run(words, session, writer);
    }
    // The start needs every token, so it is not waited for with one.
    if (member_ == nullptr && HoldsTokens(words, session)) {
      return ReplyWriter(said, reply.resp()).Error(kStillLoading);
    }
    // Clients are let in a moment before.
    while (member_ == nullptr) saver_.AwaitProgress(Now() + kTick);
    ReplyWriter writer(said, reply.resp());
    cluster::AnswerWhen answer = cluster::AnswerWhen::kSaved;
    const uint64_t before = member_->file_versions().now;
    const uint64_t routes_before = member_->routes_version();
    // Whether a replica may take over, and who of two that do, is told by its data: not by what it had at its last step.
    if (order == ClusterOrder::kFailover) {
      if (node_.replication_host().data_dropped()) return writer.Error(kDataDropped);
      member_.Do(input::Step{.data = Data(), .now = Now(), .wall = Wall()});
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
    Pump();
    if (member_->routes_version() != routes_before) RouteByNow();
    if (session.user != nullptr && writer.errors() == 0) steward_->OnOperatorsOrder(order);
    if (order == ClusterOrder::kReset) JoinSync();  // it may have another name
    if (order == ClusterOrder::kReset && writer.errors() == 0) node_.spread()->Forget();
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
      const bool from_primary = session.from_primary;
      from_primary ? saver_.NoteSoon(member_->file_versions().now)
                   : saver_.AwaitNoted(member_->file_versions().now);
    }
  });
  reply.Raw(said.view());
}

void Cluster::RunHere(const cluster::ClusterCall& call) {
  if (const std::string_view why = cluster::SingleShardRefusal(*member_, call.order);
      !why.empty()) {
    return call.reply.Error(why);
  }
  if (migrations_.key_moves().Run(call) || migrations_.Run(call)) return;
  const KeyDiscards::Assignment assignment(migrations_.key_discards(), call);
  if (assignment.refused()) return;
  const bool sets_slot = call.order == ClusterOrder::kSetSlot;
  const bool sets_role =
      call.order == ClusterOrder::kReset || call.order == ClusterOrder::kReplicate;
  if (!sets_slot && !sets_role) return cluster::RunClusterCommand(call);
  // Not while it waits for replicas, or for what a new role leads to.
  TokenSet tokens(node_.env().executor(), state().shards);
  tokens.Collect(EveryShard(state().shard_count));
  if (sets_role) return cluster::RunClusterCommand(call);
  if (call.session.from_primary) {
    if (told_slots_.RunOrderForSet(call.words, Now())) return call.reply.Ok();
    told_slots_.OnOrder(call.words, Now());
  } else {
    const std::optional<Duration> timeout = cluster::CheckSetSlot(call);
    tokens.Release();
    if (!timeout || !migrations_.imports().durability().SaveBeforeSetSlot(call)) return;
    ++slot_orders_;
    using Told = Replication::Told;
    const Told told =
        NORN_PLANTED("B55") ? Told::kAll : replication_.TellReplicas(call.words, *timeout);
    // With its last slot a shard goes to whoever got it, and its replicas may hear of that first. A node that follows says so below.
    const cluster::Topology& view = member_->view();
    const bool leads = view.self().is_primary() && !view.ReplicasOf(view.self().id).empty();
    const bool dissolves = told == Told::kAllLeft && view.self().slot_count == 1;
    const bool refused = Replication::Missed(told) && leads && !dissolves;
    if (!refused) tokens.Collect(EveryShard(state().shard_count));
    --slot_orders_;
    const SlotId slot{static_cast<uint16_t>(ParseUint64(call.words[2]).value_or(0))};
    // Another node's claim may close the slot here before TellOpenSlots has seen it open.
    const bool opens = WordIs(call.words[3], "migrating") || WordIs(call.words[3], "importing");
    open_at_replicas_.Clear(slot);
    if (opens || refused) open_at_replicas_.Set(slot);
    if (refused) {
      // Replicas have the order, or will get it. They are told again how the slots stand.
      told_replicas_.clear();
      return call.reply.Error("NOREPLICAS Not enough good replicas to write.");
    }
  }
  cluster::ClusterCall later{call};
  later.now = Now();
  later.wall = Wall();
  cluster::RunClusterCommand(later);
}

// A replica that came since does not know of the slots that were opened before. Not while an order is on its way that may close one
// of them: this would come behind it, and open the slot at the replicas for good.
void Cluster::TellOpenSlots() {
  if (slot_orders_ > 0) return;
  const std::set<uint64_t> before = std::exchange(told_replicas_, replication_.OnlineReplicas());
  cluster::SlotSet closed = std::exchange(open_at_replicas_, {});
  if (!member_->view().self().is_primary()) return;
  open_at_replicas_ = told_slots_.OpenByKey();
  // Closed by another node's claim, or opened by an order that was refused here: the stream does not say so.
  closed -= open_at_replicas_;
  const bool linked = !std::ranges::includes(before, told_replicas_);
  if (closed.empty() && !linked) return;
  const bool as_sets = std::ranges::all_of(told_replicas_, [this](uint64_t id) {
    return NornLevelOf(replication_.stream().replicas().Find(ClientId{id})->facts) >=
           cluster::LevelOf(cluster::Feature::kOrdersForSets);
  });
  told_slots_.TellClosed(closed, as_sets);
  if (!linked) return;
  told_slots_.TellOpen(as_sets);
  migrations_.RepeatGrants();
  open_slots_told_at_ = replication_.stream().offset();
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
    if (member_ == nullptr) return;  // clients are let in a moment before
    info = migrations_.Info() + flight_.Info() + logins_.Info(bus_.CountLinksToRenew());
    info += discovery_.Info() + EndpointOnlyInfo() + steward_->Info();
    info += fmt::format("cluster_elections_won:{}\r\n", member_->election().won());
    info += node_.spread()->Info();
    if (options().cluster_single_shard) {
      info += fmt::format("cluster_single_shard:1\r\ncluster_follows_outside:{:d}\r\n",
                          upstream_.is_set());
    }
    if (more_info_) info += more_info_();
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

std::string Cluster::State() {
  std::string lines;
  AtZero(node_.env().executor(), [&] {
    if (member_ != nullptr) lines = cluster::ClusterInfo(*member_, *this);
  });
  return lines;
}

void Cluster::Publish(bool sharded, std::string_view channel, std::string_view message) {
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

void Cluster::PublishRoutes() {
  if (routes_posted_ && routes_version_ == member_->routes_version()) return;
  routes_posted_ = true;
  routes_version_ = member_->routes_version();
  migrations_.imports().OnRoutes();
  cluster::SlotRoutes routes = member_->report().Routes();
  migrations_.key_moves().OnRoutes(routes);
  plain_clients_.OnRoutes(routes);
  migrations_.key_discards().OnRoutes(routes);
  for (uint32_t i = 0; i < node_.executor_count(); ++i) {
    if (i == 0) {
      state().AdoptRoutes(routes);
      EndLostShardChannels(state());
    } else {
      PostCall(node_.env().executor(), i, [this, i, routes]() mutable {
        node_.state(i).AdoptRoutes(std::move(routes));
        EndLostShardChannels(node_.state(i));
      });
    }
  }
}

void Cluster::RouteByNow() {
  PublishRoutes();
  OnEveryExecutor(node_.env().executor(), node_.executor_count(), [](uint32_t) {});
}

void Cluster::CarryOut() {
  Pump();
  while (acting() && !ended_) saver_.AwaitProgress(Now() + Duration::Millis(1));
  saver_.AwaitSaved(member_->file_versions().durable);
  PublishRoutes();
}

// A lease that was given up for a failover by hand is taken back only once all writes are held: they wait, and are not refused.
// What a replica thinks of leases is no matter: its routes refuse.
void Cluster::PublishFence() {
  cluster::WriteFence fence = member_->Fence();
  if (replication_.sync().enabled()) PublishCommitRule(fence);
  if (fence == fence_ || !member_->view().self().is_primary()) return;
  if (fence.until < fence_.until && member_->about_to_hold_writes()) return;
  fence_ = fence;
  state().AdoptFence(fence);
  for (uint32_t i = 1; i < node_.executor_count(); ++i) {
    PostCall(node_.env().executor(), i, [this, i, fence] { node_.state(i).AdoptFence(fence); });
  }
}

}  // namespace norn::net
