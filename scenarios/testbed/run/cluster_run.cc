#include "scenarios/testbed/run/cluster_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "scenarios/testbed/checkers/cluster/agreement.h"
#include "scenarios/testbed/checkers/cluster/observer.h"
#include "scenarios/testbed/checkers/cluster/write_checker.h"
#include "scenarios/testbed/checkers/service_level.h"
#include "scenarios/testbed/clients/cluster_client.h"
#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/operations/closing.h"
#include "scenarios/testbed/operations/operator.h"
#include "scenarios/testbed/operations/resharder.h"
#include "scenarios/testbed/operations/steps/fault_costs.h"
#include "scenarios/testbed/operations/upgrader.h"
#include "scenarios/testbed/run/fault_targets.h"
#include "scenarios/testbed/run/world_run.h"
#include "scenarios/testbed/trace/bus_tap.h"
#include "scenarios/testbed/trace/cluster_roles.h"
#include "scenarios/testbed/trace/lost_writes.h"
#include "scenarios/testbed/trace/recordings/replay_judge.h"

namespace norn::scenarios {
namespace {

constexpr Duration kStartMax = Duration::Seconds(10);
constexpr Duration kFormMax = Duration::Seconds(60);
constexpr Duration kClosingMax = Duration::Seconds(120);
// A move that faults interrupted is done that long after the last of them.
constexpr Duration kMoveMax = Duration::Seconds(40);
constexpr size_t kRecentKeys = 40;
constexpr Duration kPoll = Duration::Millis(50);
// Promotions that one fault or order may cause, each shard counted.
constexpr uint64_t kPromotionsOfFault = 3;
// Full copies that a node may need once all is healed.
constexpr uint64_t kHealedCopiesMax = 4;

// So long after nodes were apart one may still be replaced for it, or be behind.
constexpr Duration kCutOffMatters = Duration::Seconds(5);
constexpr Costs kCostOfDeath = cost::kAbsence | cost::kDeath | cost::kOlderCopy;

// What a fault of the plan may cost at any node. Deaths have disruptions of their own.
Costs CostOfPlanned(FaultKind kind) {
  using workloads::FaultScope;
  const workloads::FaultCost& row = workloads::CostOfFault(kind);
  if (row.scope == FaultScope::kDeath || row.scope == FaultScope::kStep) return cost::kNothing;
  // Plans keep these too mild to have a primary replaced.
  constexpr std::array kMild = {FaultKind::kReset, FaultKind::kSlowLink, FaultKind::kRefused,
                                FaultKind::kClientsCut, FaultKind::kSlowDisk};
  const bool mild = row.scope == FaultScope::kDisk || std::ranges::count(kMild, kind) > 0;
  return row.costs & (cost::kOutage | cost::kFault | cost::kSlow | (mild ? 0 : cost::kAway));
}

class ClusterRun final : private WorldRun {
 public:
  ClusterRun(const Scenario& scenario, const ServerFactory& factory, const RunOptions& options)
      : WorldRun(scenario, factory, options), layout_(drawn_.layout()) {
    result_.drawn += drawn_.Kinds();
  }
  ~ClusterRun() {
    world_.fabric().SetTap(nullptr);
    EndNodes();
    closing_ = nullptr;
    resharder_ = nullptr;
    operator_ = nullptr;
    clients_.clear();
    hosts_.clear();
  }

  RunResult Play() {
    InjectFailure(checks_);
    AddServers();
    if (Started() && Formed()) {
      Busy();
      if (result_.passed() && heals()) Close();
      Judge();
    }
    Summarise();
    return std::move(result_);
  }

 private:
  void Hear(size_t server, env::LogLevel level, std::string_view line) override {
    WorldRun::Hear(server, level, line);
    if (observer_ != nullptr) observer_->Hear(static_cast<NodeNumber>(server), line);
  }

  // ---- the nodes ----

  void AddServers() {
    ServerOptions options = drawn_.options;
    options.emplace_back("cluster-enabled", "yes");
    options.emplace_back("cluster-node-timeout", std::to_string(drawn_.node_timeout.millis()));
    DrawOldNodes();
    for (size_t i = 0; i < layout_.nodes(); ++i) {
      ServerOptions of_node = options;
      if (old_nodes_.contains(static_cast<NodeNumber>(i))) {
        of_node.emplace_back("cluster-old-bus", "yes");
      }
      AddServer(drawn_.drift_ppm * (i % 2 == 0 ? 1 : -1), of_node);
    }
    const std::vector<ServerHost*> hosts = Servers();
    if (scenario_.upgrade.enabled()) {
      upgrader_ = std::make_unique<Upgrader>(scenario_.upgrade, world_, hosts);
    }
    if (scenario_.cluster.seed_config) SeedConfigs();
    ServiceBounds bounds;
    bounds.outage_ns = drawn_.node_timeout.ns * scenario_.cluster.outage_timeouts +
                       scenario_.cluster.outage_extra_ns;
    bounds.old_data_ns = std::max(bounds.old_data_ns, 2 * drawn_.node_timeout.ns);
    std::vector<SlotId> watched;
    for (size_t i = 0; i < layout_.shards; ++i) watched.push_back(layout_.SlotsOf(i).first);
    observer_ = std::make_unique<Observer>(world_, hosts, watched, bounds, record_.checks);
    writes_ =
        &observer_->CheckWrites({.nodes = hosts.size(),
                                 .synchronous = HoldsReplies(),
                                 .recovery = kCutOffMatters,
                                 .restarts_keep = LogsAlways() || scenario_.cluster.restarts_keep},
                                record_.history);
    // It would be most of the time of a run with a loaded engine.
    if (upgrader_ != nullptr && !Observer::NeedsPolling(scenario_)) observer_->LookOnlyAtChanges();
    operator_ = std::make_unique<Operator>(scenario_, layout_, world_, hosts, *observer_);
    if (options_.timeline != nullptr) Record(*options_.timeline, hosts);
    for (const auto& host : hosts_) host->Start();
  }

  void Record(Timeline& timeline, const std::vector<ServerHost*>& hosts) {
    roles_ = std::make_unique<ClusterRoles>(hosts);
    tap_ = std::make_unique<BusTap>(world_, timeline, hosts.size(),
                                    [this](const auto& id) { return roles_->NameOf(id); });
    world_.fabric().SetTap(tap_.get());
    recorder_ = std::make_unique<Recorder>(scenario_, world_, timeline, hosts, record_.checks,
                                           [this](size_t lane) { return roles_->Of(lane); });
    for (size_t shard = 0; shard < layout_.shards; ++shard) {
      const cluster::SlotRange slots = layout_.SlotsOf(shard);
      timeline.AddService(fmt::format("slots {}-{}", slots.first.value, slots.last.value));
    }
    show_served_ = [this, &timeline](SlotId slot, int64_t from_ns, bool answered) {
      size_t shard = 0;
      while (layout_.SlotsOf(shard).last < slot) ++shard;
      timeline.Served(shard, from_ns, world_.now().ns, answered);
    };
  }

  void DrawOldNodes() {
    Prng prng = world_.PrngOf("old nodes");
    const auto wanted = static_cast<uint64_t>(scenario_.cluster.old_nodes.Draw(prng));
    while (old_nodes_.size() < std::min<size_t>(wanted, layout_.nodes())) {
      old_nodes_.insert(static_cast<NodeNumber>(prng.Below(layout_.nodes())));
    }
    if (!old_nodes_.empty()) result_.drawn += fmt::format(" old_nodes={}", old_nodes_.size());
  }

  void SeedConfigs() {
    std::vector<std::string> ips;
    for (const auto& host : hosts_) ips.push_back(host->node()->ip());
    const auto is_release = [](const auto& option) { return option.first == kReleaseOption; };
    const bool mixed =
        scenario_.upgrade.enabled() || std::ranges::any_of(drawn_.options, is_release);
    const SeededConfig config(layout_, ips, old_nodes_, world_.PrngOf("cluster names"), SpeaksTls(),
                              mixed ? uint16_t{1} : cluster::kNornLevel);
    for (NodeNumber i = 0; i < hosts_.size(); ++i) {
      hosts_[i]->PrepareWith([file = config.FileOf(i)](env::Env& env) {
        const cluster::NodesFileName name{"nodes.conf", "nodes.conf.tmp"};
        CHECK(cluster::SaveNodesFile(env.disk(), name, cluster::NodesFileText(file)).ok());
      });
    }
  }

  bool Started() {
    const auto serving = [](const auto& host) { return host->serving(); };
    const auto all = [&] { return std::all_of(hosts_.begin(), hosts_.end(), serving); };
    if (RunTended(all, world_.now() + kStartMax)) return true;
    if (result_.passed()) Fail("start", "a node did not come up in time");
    return false;
  }

  bool Formed() {
    StartOnNode("operator", AsClient([this](env::Env& env) { operator_->Run(env); }));
    if (scenario_.cluster.form_in_trouble) BeginFaults();
    if (RunTended([this] { return operator_->formed(); }, world_.now() + kFormMax)) return true;
    if (result_.passed())
      Fail("form", "no cluster came to be: " + operator_->Missing() + NotConverged());
    return false;
  }

  // ---- the busy time ----

  void AddClients() {
    record_.groups.resize(drawn_.universe.groups);
    for (size_t i = 0; i < record_.groups.size(); ++i) record_.NewKeys(i);
    record_.on_refusal = [this](std::string_view error) {
      if (error.starts_with("OOM")) operator_->OutOfMemory();
    };
    record_.served = [this](SlotId slot, int64_t from_ns, bool answered) {
      if (from_ns < stop_at_.ns) level_.Note(answered, world_.now().ns - from_ns);
      if (show_served_) show_served_(slot, from_ns, answered);
    };
    record_.members_of = [this](SlotId slot) { return observer_->MembersOf(slot); };
    for (size_t i = 0; i < hosts_.size(); ++i) numbers_[Address(i)] = static_cast<NodeNumber>(i);
    record_.number_of = [this](std::string_view address) {
      const auto number = numbers_.find(address);
      return number == numbers_.end() ? kUnknownNode : number->second;
    };
    result_.begun_s = (world_.now() - Instant{0}).seconds();
    stop_at_ = world_.now() + Duration::Nanos(scenario_.duration_ns);
    for (size_t i = 0; i < drawn_.clients; ++i) AddClient(i);
  }

  std::string Address(size_t node) const {
    return fmt::format("{}:{}", hosts_[node]->node()->ip(), kServerPort);
  }

  void AddClient(size_t index) {
    ClusterClientSettings settings = ClusterClientSettings::Of(scenario_, index, world_);
    settings.stop_at = stop_at_;
    settings.replicas = static_cast<int64_t>(layout_.replicas);
    RouterSettings router;
    for (size_t i = 0; i < hosts_.size(); ++i) router.nodes.push_back(Address(i));
    router.timeout = drawn_.timeout;
    router.patience = drawn_.timeout * 4;
    router.give_up_at = stop_at_;
    router.refused = [this](const std::string& address, const std::string& error) {
      observer_->Refused(record_.number_of(address), error);
      JudgeRefusal(address, error, record_.checks);
    };
    clients_.push_back(
        std::make_unique<ClusterClient>(settings, std::move(router), world_, record_));
    sim::NodeOptions node;
    node.name = fmt::format("client{}", index);
    client_nodes_.push_back(world_.AddNode(node));
  }

  faults::Targets FaultTargets() {
    faults::Targets targets = TargetsOf(
        world_, scenario_, drawn_, hosts_,
        {.kill = [this](size_t i,
                        const sim::CrashOptions& how) { Kill(static_cast<NodeNumber>(i), how); },
         .restart = [this](size_t i) { Restart(static_cast<NodeNumber>(i)); },
         .stop =
             [this](size_t i, std::function<void(bool)> done) {
               EndInOrder(static_cast<NodeNumber>(i), std::move(done));
             }});
    for (NodeNumber i = 0; i < hosts_.size(); ++i) {
      ServerHost* const host = hosts_[i].get();
      faults::Machine& machine = targets.machines[i];
      machine.is_primary = [this, i] { return observer_->IsPrimary(i); };
      machine.follows = [this, host] { return Follows(*host); };
      machine.side = [host] { return host->release(); };
    }
    for (size_t i = 0; i < clients_.size(); ++i) {
      ClusterClient* const client = clients_[i].get();
      targets.clients.push_back({client_nodes_[i], [client] { return client->operations(); },
                                 [client] { return client->router().counts().connections_lost; },
                                 [client] { return client->router().waiting(); }});
    }
    targets.clients_reach_all = true;
    targets.bus_port = kBusPort;
    // What has no checksum of its own is spared; TLS has one for whatever it carries.
    if (SpeaksTls() && world_.PrngOf("corrupted port").OneIn(2)) targets.bus_port = kServerPort;
    targets.command = [this](FaultKind kind, Prng&, std::function<void()> effect) {
      return kind == FaultKind::kPromote && Promote(std::move(effect));
    };
    targets.limit_memory = [this](size_t machine, std::optional<int64_t> bytes,
                                  std::function<void()> effect) {
      operator_->LimitMemory(static_cast<NodeNumber>(machine), bytes, std::move(effect));
      return true;
    };
    return targets;
  }

  // CLUSTER FAILOVER of the node that the plan's next such entry names; `other`: with FORCE. They come in the order of the plan.
  bool Promote(std::function<void()> effect) {
    const auto promotes = [](const faults::PlannedFault& fault) {
      return fault.kind == FaultKind::kPromote;
    };
    const auto entry =
        std::find_if(drawn_.plan.begin() + next_promotion_, drawn_.plan.end(), promotes);
    CHECK(entry != drawn_.plan.end());
    next_promotion_ = entry - drawn_.plan.begin() + 1;
    const auto node = static_cast<NodeNumber>(faults::PickOf(entry->target, hosts_.size()));
    const NodeView* const view = hosts_[node]->view();
    if (!hosts_[node]->serving() || view == nullptr || view->self().is_primary()) return false;
    operator_->FailOverTo(node, entry->other, std::move(effect));
    return true;
  }

  std::optional<size_t> Follows(const ServerHost& host) const {
    const NodeView* const view = host.view();
    if (view == nullptr || view->self().is_primary()) return std::nullopt;
    const std::optional<NodeNumber> primary = observer_->NumberOf(view->self().primary);
    return primary ? std::optional<size_t>(*primary) : std::nullopt;
  }

  void Kill(NodeNumber node, const sim::CrashOptions& how) {
    const bool keeps = LogsAlways() && !hosts_[node]->MayRefuse();
    observer_->Died(node, keeps ? FilesKeep::kAll : FilesKeep::kSome);
    observer_->Begin(node, kCostOfDeath).ended = world_.now();
    hosts_[node]->Crash(how);
  }

  void EndInOrder(NodeNumber node, std::function<void(bool ended)> done) {
    const bool keeps_all = hosts_[node]->keeps_all_at_end();
    hosts_[node]->Stop([this, node, keeps_all, done = std::move(done)](bool ended) {
      if (ended) {
        observer_->Died(node, SavesAtEnd() ? FilesKeep::kAll : FilesKeep::kSome);
        observer_->Begin(node, keeps_all ? cost::kOlderCopy : kCostOfDeath).ended = world_.now();
      }
      done(ended);
    });
  }

  void Restart(NodeNumber node) {
    if (hosts_[node]->node()->state() != sim::NodeState::kDown || IsGone(node)) return;
    hosts_[node]->Start();
  }

  bool IsGone(NodeNumber node) const {
    return std::find(gone_.begin(), gone_.end(), node) != gone_.end();
  }

  // Runs until `done`; false when the deadline came, or a process ended by itself.
  bool RunTended(const std::function<bool()>& done, Instant deadline) {
    ServerHost* failed = nullptr;
    const auto call = [&] {
      NoteTrouble();
      observer_->Look();
      if (operator_->formed()) LookAtService();
      if (recorder_ != nullptr) recorder_->Look();
      if (result_.passed()) failed = Failed();
      if (failed != nullptr) return true;
      return done();
    };
    if (!world_.RunUntil(call, deadline)) return false;
    if (failed == nullptr) return true;
    const std::optional<int> code = failed->node()->exit_code();
    Fail(code ? "exit" : "start",
         fmt::format("{}: {}", failed->node()->name(), failed->LastWords()));
    return false;
  }

  bool heals() const { return scenario_.ending.kind != Ending::kSlo; }

  void BeginFaults() {
    faults::Targets targets = FaultTargets();
    if (recorder_ != nullptr) recorder_->Watch(targets, drawn_.plan, false);
    targets.told = [this, told = targets.told](size_t index, bool fired, const auto& aimed_at) {
      if (told) told(index, fired, aimed_at);
      const faults::PlannedFault& fault = drawn_.plan[index];
      const Costs costs = fired ? CostOfPlanned(fault.kind) : cost::kNothing;
      for (size_t node = 0; costs != cost::kNothing && node < hosts_.size(); ++node) {
        observer_->Begin(node, costs).ended = std::min(world_.now() + fault.lasts, stop_at_);
      }
    };
    faults_ = std::make_unique<faults::Injector>(std::move(targets), drawn_.plan, drawn_.kinds);
    faults_->Arm();
  }

  void NoteTrouble() {
    if (faults_ == nullptr || (faults_->quiet() && faults_->fired() == faults_fired_)) return;
    faults_fired_ = faults_->fired();
    observer_->Trouble();
  }

  void Busy() {
    observer_->BeginService();
    AddClients();
    if (faults_ == nullptr) BeginFaults();
    for (size_t i = 0; i < clients_.size(); ++i) {
      ClusterClient* const client = clients_[i].get();
      world_.Start(client_nodes_[i], AsClient([client](env::Env& env) { client->Run(env); }));
    }
    if (scenario_.cluster.moves_slots()) StartResharding();
    if (upgrader_ != nullptr) BeginUpgrade();
    AwaitEndOfStory();
    NoteUnendedOutage();
    operator_->EndBusyTime();
    if (upgrader_ != nullptr) upgrader_->EndBusyTime();
    if (resharder_ != nullptr) resharder_->EndBusyTime();
    if (!result_.passed()) return;
    if (scenario_.ending.kind == Ending::kHealQuorum) KillMinority();
    if (heals()) {
      faults_->Heal();
      if (recorder_ != nullptr) recorder_->Healed();
    }
    healed_at_ = world_.now();
    copies_before_ = observer_->full_copies();
    const auto all_done = [this] {
      return std::all_of(clients_.begin(), clients_.end(), [](const auto& c) { return c->done(); });
    };
    RunTended(all_done, healed_at_ + drawn_.timeout * 6 + kStartMax);
    if (!result_.passed()) return;
    if (!all_done()) return Fail("finish", "a client hangs");
    if (resharder_ == nullptr || !heals()) return;
    RunTended([this] { return resharder_->resting(); }, healed_at_ + kMoveMax);
    if (result_.passed() && !resharder_->resting()) Fail("finish", "a slot cannot be moved");
  }

  void AwaitEndOfStory() {
    const bool early = upgrader_ != nullptr && scenario_.upgrade.ends_story;
    if (RunTended([&] { return early && upgrader_->through(); }, stop_at_)) {
      for (const auto& client : clients_) client->Stop();
    } else if (early) {
      Fail("finish", fmt::format("only {} nodes were restarted in time", upgrader_->changes()));
    }
  }

  void BeginUpgrade() {
    Upgrader::Hands hands;
    hands.end = [this](NodeNumber node, auto done) { EndInOrder(node, std::move(done)); };
    hands.start = [this](NodeNumber node) { Restart(node); };
    hands.fail_over = [this](NodeNumber replica) { operator_->FailOverTo(replica); };
    upgrader_->Begin(*observer_, std::move(hands));
  }

  void StartResharding() {
    // Where clients were a moment ago.
    const auto draw_slot = [this](Prng& prng) {
      const auto& keys = record_.history.keys;
      const size_t back = prng.Below(std::min<size_t>(keys.size(), kRecentKeys));
      return keys[keys.size() - 1 - back].slot;
    };
    resharder_ = std::make_unique<Resharder>(scenario_, world_, Servers(), *observer_, draw_slot);
    StartOnNode("resharder", AsClient([this](env::Env& env) { resharder_->Run(env); }));
  }

  // For good: as many as leave a quorum, and a node of each shard that has its data.
  void KillMinority() {
    Prng prng = world_.PrngOf("ending");
    const size_t most = (layout_.nodes() - 1) / 2;
    const size_t count =
        static_cast<size_t>(prng.Between(1, static_cast<int64_t>(std::max<size_t>(most, 1))));
    std::vector<bool> shard_hit(layout_.shards, false);
    for (size_t attempt = 0; attempt < layout_.nodes() * 4 && gone_.size() < count; ++attempt) {
      const NodeNumber node = static_cast<NodeNumber>(prng.Below(layout_.nodes()));
      const size_t shard = layout_.ShardOf(node);
      if (shard_hit[shard] || IsGone(node) || !MayGo(node)) continue;
      shard_hit[shard] = true;
      gone_.push_back(node);
      operator_->GiveUp(node);
      observer_->GiveUp(node);
      if (resharder_ != nullptr) resharder_->GiveUp(node);
      if (hosts_[node]->node()->state() != sim::NodeState::kDown) {
        Kill(node, {.host_alive = prng.OneIn(2), .unsynced = sim::UnsyncedFate::kAll});
      }
    }
  }

  // Another node of its shard lives and has the data.
  bool MayGo(NodeNumber node) const {
    for (NodeNumber other = 0; other < hosts_.size(); ++other) {
      const NodeView* const view = hosts_[other]->view();
      if (other == node || view == nullptr || layout_.ShardOf(other) != layout_.ShardOf(node))
        continue;
      const std::optional<size_t> follows = Follows(*hosts_[other]);
      if (observer_->IsPrimary(other) ||
          (follows && *follows == node && view->self().history.has_data)) {
        return true;
      }
    }
    return false;
  }

  // ---- the end ----

  void Close() {
    ClosingSettings settings;
    for (NodeNumber i = 0; i < hosts_.size(); ++i) {
      if (!IsGone(i)) settings.nodes.push_back(Address(i));
    }
    for (size_t shard = 0; shard < layout_.shards; ++shard) {
      const cluster::SlotRange slots = layout_.SlotsOf(shard);
      const auto middle = static_cast<uint16_t>((slots.first.value + slots.last.value) / 2);
      settings.slots.insert(settings.slots.end(), {slots.first, SlotId{middle}, slots.last});
    }
    if (resharder_ != nullptr) settings.moved = resharder_->moved();
    settings.healed_at = healed_at_;
    settings.serve_within = Duration::Nanos(scenario_.ending.serve_within_ns);
    closing_ = std::make_unique<Closing>(std::move(settings), world_, record_);
    StartOnNode("closing", AsClient([this](env::Env& env) { closing_->Run(env); }));
    if (!ClosingDone(&Closing::tried)) return;
    AwaitAgreement();
    if (!result_.passed()) return;
    closing_->MayRead();
    ClosingDone(&Closing::read);
  }

  bool ClosingDone(bool (Closing::*part)() const) {
    // Keys are read one after another, each in a round trip or two.
    const Duration reading =
        Duration::Nanos(scenario_.network.latency_ns.high * 5) * std::ssize(record_.history.keys);
    const Duration limit = std::max(kClosingMax, Duration::Nanos(scenario_.ending.serve_within_ns));
    if (RunTended([&] { return (closing_.get()->*part)(); }, world_.now() + limit + reading))
      return true;
    if (result_.passed()) Fail("finish", "the last reading hangs");
    return false;
  }

  void AwaitAgreement() {
    const Instant deadline = healed_at_ + Duration::Nanos(scenario_.ending.converge_within_ns);
    std::string why;
    while (!(why = NotConverged()).empty() && world_.now() < deadline && result_.passed()) {
      RunTended([] { return false; }, world_.now() + kPoll);
    }
    CheckTally& tally = At(record_.checks, CheckId::kViewsConverge);
    ++tally.examined;
    if (why.empty()) return;
    tally.Fail(fmt::format("{:.1f} s after the last fault: {}",
                           (world_.now() - healed_at_).seconds(), why));
  }

  std::string NotConverged() const {
    std::vector<AgreementNode> nodes;
    for (NodeNumber i = 0; i < hosts_.size(); ++i) {
      if (!IsGone(i) && hosts_[i]->view() == nullptr) return fmt::format("node {} is not up", i);
      nodes.push_back({IsGone(i) ? nullptr : hosts_[i]->view(), observer_->IdOf(i)});
    }
    return Disagreement(nodes);
  }

  void Judge() {
    JudgeElections();
    JudgeCopies();
    level_.Judge(record_.checks);
    for (const auto& host : hosts_) {
      JudgeRecordings(host->disk(), At(record_.checks, CheckId::kDecisionsReplay));
    }
    if (result_.passed() || result_.failed_check == "finish") {
      const WriteFate fate = writes_->CheckTerms(
          observer_->reigns(), std::bind_front(&LossBook::MayLeadOldData, &observer_->losses()));
      result_.writes_survived = fate.survived;
      result_.writes_lost = fate.lost;
      if (recorder_ != nullptr && fate.lost > 0)
        MarkLostWrites(record_.history, *options_.timeline);
    }
    // Nodes that disagree are the cause of what their data shows.
    for (const bool of_cluster : {true, false}) {
      for (const CheckRow& row : kChecks) {
        if (row.AppliesTo(scope::kStandalone) != of_cluster) JudgeCheck(row);
      }
    }
  }

  void JudgeCheck(const CheckRow& row) {
    const CheckTally& tally = At(record_.checks, row.id);
    if (!scenario_.Checks(std::string(row.name)) || tally.failures == 0) return;
    // A hang is less telling than what a check says.
    if (result_.failed_check == "finish") result_.failed_check.clear();
    Fail(std::string(row.name), tally.message);
  }

  // Whether replies wait for the in-sync set.
  bool HoldsReplies() const {
    const auto is_set = [this](std::string_view name) {
      return std::ranges::any_of(drawn_.options, [&](const auto& option) {
        return option.first == name && option.second != "0";
      });
    };
    return is_set("target-sync-replicas") && !is_set("durability-max-lag");
  }

  // Whether a node has what it acknowledged on disk.
  bool LogsAlways() const {
    const auto has = [this](std::string_view name, std::string_view value) {
      return std::any_of(drawn_.options.begin(), drawn_.options.end(), [&](const auto& option) {
        return option.first == name && option.second == value;
      });
    };
    return has("appendonly", "yes") && has("appendfsync", "always");
  }

  // Whether a node that ends in order has a log or save points.
  bool SavesAtEnd() const {
    return std::ranges::any_of(drawn_.options, [](const auto& option) {
      return option.first == "appendonly" ? option.second == "yes"
                                          : option.first == "save" && !option.second.empty();
    });
  }

  void JudgeElections() {
    uint64_t causes = operator_->orders() + gone_.size();
    if (resharder_ != nullptr) causes += resharder_->orders();
    if (upgrader_ != nullptr) causes += upgrader_->changes();
    if (faults_ != nullptr) {
      for (const FaultCount& count : faults_->counts()) causes += count.fired;
    }
    CheckTally& tally = At(record_.checks, CheckId::kFewElections);
    ++tally.examined;
    const uint64_t most = kPromotionsOfFault * layout_.shards * causes;
    if (observer_->promotions() <= most) return;
    tally.Fail(
        fmt::format("{} promotions after {} faults and orders", observer_->promotions(), causes));
  }

  void JudgeCopies() {
    CheckTally& tally = At(record_.checks, CheckId::kBoundedFullSyncs);
    ++tally.examined;
    const uint64_t healed = observer_->full_copies() - copies_before_;
    if (healed <= kHealedCopiesMax * layout_.nodes()) return;
    tally.Fail(
        fmt::format("{} full copies of {} nodes after all was healed", healed, layout_.nodes()));
  }

  void Summarise() {
    if (upgrader_ != nullptr) result_.drawn += upgrader_->Text();
    result_.operations = record_.operations;
    result_.operations_unknown = record_.operations_unknown;
    result_.exec_done = record_.transactions;
    for (const auto& client : clients_) {
      result_.commands += client->router().counts().commands;
      result_.connections += client->router().counts().connections;
      result_.connections_lost += client->router().counts().connections_lost;
    }
    WorldRun::Summarise(record_.checks);
  }

  CheckTallies checks_;
  ClusterRecord record_{checks_};
  ServiceLevel level_{scenario_.ending};
  std::function<void(SlotId, int64_t, bool)> show_served_;  // on the timeline, if one is wanted
  std::map<std::string, NodeNumber, std::less<>> numbers_;  // by address
  Instant stop_at_ = Instant::Never();
  Instant healed_at_;
  std::vector<NodeNumber> gone_;  // for good
  std::set<NodeNumber> old_nodes_;
  uint64_t faults_fired_ = 0;          // when they were last looked at
  std::ptrdiff_t next_promotion_ = 0;  // of the plan: where to look for it
  uint64_t copies_before_ = 0;         // the end of the faults
  std::vector<std::unique_ptr<ClusterClient>> clients_;
  std::vector<sim::Node*> client_nodes_;  // of clients_
  std::unique_ptr<Observer> observer_;
  WriteChecker* writes_ = nullptr;  // the observer's
  std::unique_ptr<Operator> operator_;
  std::unique_ptr<Resharder> resharder_;
  std::unique_ptr<Upgrader> upgrader_;
  std::unique_ptr<Closing> closing_;
  std::unique_ptr<ClusterRoles> roles_;  // these two only if a timeline is wanted
  std::unique_ptr<BusTap> tap_;
  const ClusterLayout layout_;
};

}  // namespace

RunResult RunCluster(const Scenario& scenario, const ServerFactory& server,
                     const RunOptions& options) {
  return ClusterRun(scenario, server, options).Play();
}

}  // namespace norn::scenarios
