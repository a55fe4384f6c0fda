#include "scenarios/tools/serve/served_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "engine/base/number.h"
#include "scenarios/testbed/operations/node_roles.h"
#include "scenarios/testbed/run/fault_targets.h"
#include "scenarios/testbed/run/node_set.h"
#include "scenarios/testbed/spec/shard_zones.h"
#include "scenarios/testbed/trace/page/run_page.h"

namespace norn::scenarios {
namespace {

constexpr Duration kFormMax = Duration::Seconds(60);
// So often it is looked at while time passes.
constexpr Duration kLookEvery = Duration::Millis(5);
// A primary without writes pings its replicas by then, unless the scenario has them wait longer.
constexpr Duration kPingedMax = Duration::Seconds(12);
// What a command takes at least in stepped time: replicas and subscribers have it by then, unless a fault is in the way.
constexpr Duration kStep = Duration::Millis(1);
constexpr const char* kClientsIp = "127.0.0.1";

uint64_t EpochOf(const ServerHost& host) { return host.view()->self().config_epoch; }

std::string SlotsText(const std::vector<cluster::SlotRange>& ranges) {
  std::string text;
  for (const cluster::SlotRange& range : ranges) {
    text += fmt::format("{}{}-{}", text.empty() ? "" : ",", range.first.value, range.last.value);
  }
  return text;
}

}  // namespace

Scenario ServedByDefault() {
  Scenario scenario;
  scenario.name = "serve";
  scenario.cluster.shards = {3, 3};
  scenario.cluster.replicas = {1, 1};
  scenario.cluster.node_timeout_ns = {500'000'000, 500'000'000};
  scenario.network.latency_ns = {5'000, 5'000};
  scenario.network.jitter_ns = {5'000, 5'000};
  // The faults of a user's test last exactly as long as the test asks.
  scenario.network.backoff = false;
  // A node that comes back with its data need not wait for a replica to lead in its place.
  scenario.node.options = {{"repl-diskless-sync-delay", {"0"}},
                           {"repl-ping-replica-period", {"1"}},
                           {"appendonly", {"yes"}},
                           {"appendfsync", {"everysec"}}};
  return scenario;
}

ServedCluster::ServedCluster(const Scenario& scenario, uint64_t seed, std::vector<uint16_t> ports,
                             ServerFactory factory, ServedForm form)
    : scenario_(scenario),
      seed_(seed),
      ports_(std::move(ports)),
      form_(form),
      drawn_(Draw(scenario, seed)),
      layout_(drawn_.layout()),
      factory_(std::move(factory)),
      writes_(std::bind_front(&ServedCluster::SightOf, this)),
      world_(MakeWorld()) {
  CHECK(ports_.size() == form_.PortCount(layout_.nodes()));
  AddNodes();
  AddRelay();
  if (!single()) SeedConfigs();
}

ServedCluster::~ServedCluster() {
  world_.fabric().SetTap(nullptr);
  for (const auto& node : world_.nodes()) {
    if (node->state() != sim::NodeState::kDown) world_.Stop(node.get());
  }
  hosts_.clear();
}

sim::WorldOptions ServedCluster::MakeWorld() {
  sim::WorldOptions options = DrawWorld(scenario_, seed_);
  options.log_sink = [this](const sim::Node& node, env::LogLevel level, std::string_view line) {
    for (size_t i = 0; i < hosts_.size(); ++i) {
      if (hosts_[i]->node() != &node) continue;
      hosts_[i]->Hear(level, line);
      if (recorder_ != nullptr) recorder_->Hear(i, line);
    }
  };
  return options;
}

ServerOptions ServedCluster::OptionsOf(size_t node) const {
  ServerOptions options = drawn_.options;
  options.emplace_back("port", std::to_string(ports_[node]));
  if (form_.tells_zones) options.emplace_back("availability-zone", ZoneOf(node));
  if (single()) return options;
  if (!password().empty() && drawn_.Option("primaryauth").empty() &&
      drawn_.Option("masterauth").empty())
    options.emplace_back("primaryauth", password());
  options.emplace_back("cluster-enabled", "yes");
  options.emplace_back("cluster-node-timeout", std::to_string(drawn_.node_timeout.millis()));
  options.emplace_back("cluster-port", std::to_string(kBusPort));
  options.emplace_back("cluster-announce-client-ipv4", kClientsIp);
  if (!drawn_.places.empty()) {
    AddRoleOptions(LayoutEntries(scenario_.cluster.layout, drawn_.shards)[node].role, options);
  }
  if (form_.offer == Offer::kShard) options.emplace_back("cluster-single-shard", "yes");
  if (form_.ports_of_node() == 1) return options;
  const std::string second_port = std::to_string(ports_[layout_.nodes() + node]);
  if (form_.offer == Offer::kEndpoint) {
    options.emplace_back("endpoint-port", second_port);
    options.emplace_back("endpoint-announce-host", kClientsIp);
  } else {
    options.emplace_back("sentinel-port", second_port);
    options.emplace_back("cluster-single-shard", "yes");
  }
  return options;
}

void ServedCluster::AddNodes() {
  std::vector<ServerHost*> hosts;
  for (size_t i = 0; i < layout_.nodes(); ++i) {
    sim::NodeOptions node;
    node.name = fmt::format("node{}", i);
    node.executors.executors = i == 0 ? drawn_.threads : drawn_.replica_threads[i - 1];
    node.executors.policy = drawn_.pct ? sim::SchedulePolicy::kPct : sim::SchedulePolicy::kRandom;
    node.clock.drift_ppm = drawn_.drift_ppm * (i % 2 == 0 ? 1 : -1);
    hosts_.push_back(
        std::make_unique<ServerHost>(world_, world_.AddNode(node), factory_, OptionsOf(i)));
    hosts.push_back(hosts_.back().get());
  }
  roles_.resize(hosts_.size());
  takes_writes_.resize(hosts_.size());
  believed_roles_ = std::make_unique<ClusterRoles>(hosts);
  tap_ = std::make_unique<BusTap>(world_, timeline_, hosts.size(),
                                  [this](const auto& id) { return believed_roles_->NameOf(id); });
  world_.fabric().SetTap(tap_.get());
  recorder_ = std::make_unique<Recorder>(
      scenario_, world_, timeline_, hosts, tallies_,
      [this](size_t lane) { return single() ? std::nullopt : believed_roles_->Of(lane); });
}

void ServedCluster::AddRelay() {
  tunnels_.emplace(world_);
  Relay::Hands& hands = relay_.emplace(world_, *tunnels_, writes_, form_.stepped).hands();
  hands.note = [this](std::string text) { Note(std::move(text)); };
  hands.age_s = [this] { return age().seconds(); };
  hands.address = [this](size_t door) { return AddressOf(door); };
  hands.is_replica = [this](size_t door) { return door < size() && PrimaryOf(door); };
  hands.name = [this](size_t node) { return NameOf(node); };
  hands.victim = [this](size_t door, const Request& request) {
    const size_t node = NodeAt(door);
    const std::vector<std::string>& keys = request.commands.back().keys;
    return keys.empty() ? node : OwnerOf(KeySlot(keys[0])).value_or(node);
  };
}

// A node that has just come back, or was just elected, may yet give way to one with more data: it holds keys once it takes writes.
std::optional<WriteBook::Sight> ServedCluster::SightOf(const WriteBook::KeyName& key,
                                                       uint64_t last_holder) const {
  const std::optional<size_t> owner = OwnerOf(KeySlot(key.second));
  if (!owner) return std::nullopt;
  const ServerHost& host = *hosts_[*owner];
  const uint64_t holder = (uint64_t{host.deaths()} << 32) + *owner + 1;
  if (holder != last_holder && !host.TakesWrites()) return std::nullopt;
  const std::optional<KeyState> state = host.Peek(key.first, key.second);
  if (!state) return std::nullopt;
  return WriteBook::Sight{holder, *state, host.node()->sim_clock().Wall().us / 1000};
}

void ServedCluster::SeedConfigs() {
  std::vector<std::string> ips;
  for (const auto& host : hosts_) ips.push_back(host->node()->ip());
  const SeededConfig config(layout_, ips, {}, world_.PrngOf("cluster names"));
  for (NodeNumber i = 0; i < hosts_.size(); ++i) {
    cluster::NodesFile file = config.FileOf(i);
    for (size_t j = 0; j < file.nodes.size(); ++j) {
      file.nodes[j].tcp_port = ports_[j];
      file.nodes[j].client_ipv4 = kClientsIp;
    }
    hosts_[i]->PrepareWith([file](env::Env& env) {
      const cluster::NodesFileName name{"nodes.conf", "nodes.conf.tmp"};
      CHECK(cluster::SaveNodesFile(env.disk(), name, cluster::NodesFileText(file)).ok());
    });
  }
}

absl::Status ServedCluster::Form(std::optional<WallTime> date) {
  for (const auto& host : hosts_) host->Start();
  const ServerHost* failed = nullptr;
  const auto over = [&] {
    for (const auto& host : hosts_) {
      if (host->failed()) failed = host.get();
    }
    return failed != nullptr || Unsettled().empty();
  };
  const Instant deadline = now() + kFormMax;
  while (!over() && now() < deadline) world_.RunFor(kLookEvery);
  if (failed != nullptr) return absl::UnavailableError(failed->LastWords());
  if (now() >= deadline) return absl::UnavailableError("no cluster came to be: " + Unsettled());
  const Instant pinged_by = now() + kPingedMax;
  while (!single() && !(ShowsReplicas() && WitnessesVote() && PrimariesTakeWrites()) &&
         now() < pinged_by)
    world_.RunFor(kLookEvery);
  for (const auto& host : hosts_) {
    sim::SimClock& clock = host->node()->sim_clock();
    if (date) clock.StepWall(Duration::Micros(date->us - clock.Wall().us));
  }
  formed_at_ = now();
  formed_ = true;
  Look();
  BeginFaults();
  return absl::OkStatus();
}

// CLUSTER SLOTS leaves out replicas that, as far as a node has heard, received nothing yet.
bool ServedCluster::ShowsReplicas() const {
  return std::ranges::all_of(hosts_, [](const auto& host) {
    return std::ranges::all_of(host->view()->nodes(), [](const auto& entry) {
      return entry.second.is_primary() || entry.second.offset > 0;
    });
  });
}

bool ServedCluster::WitnessesVote() const {
  std::vector<ServerHost*> all;
  for (const auto& host : hosts_) all.push_back(host.get());
  return std::ranges::none_of(all,
                              [&all](const ServerHost* host) { return AwaitsVote(*host, all); });
}

// ---- faults of the scenario ----

faults::Targets ServedCluster::FaultTargets() {
  std::vector<ServerHost*> servers;
  servers.reserve(hosts_.size());
  for (const auto& host : hosts_) servers.push_back(host.get());
  faults::Targets targets = TargetsOf(
      world_, scenario_, drawn_, servers,
      {.kill = [this](size_t i, const sim::CrashOptions& how) { Kill(i, how); },
       .restart = [this](size_t i) { Restart(i); },
       .stop = [this](size_t i,
                      std::function<void(bool)> done) { hosts_[i]->Stop(std::move(done)); }});
  for (size_t i = 0; i < hosts_.size(); ++i) {
    targets.machines[i].is_primary = [this, i] { return IsPrimary(i); };
    targets.machines[i].follows = [this, i] { return PrimaryOf(i); };
  }
  targets.clients.push_back({tunnels_->host(), [this] { return tunnels_->answers(); },
                             [this] { return tunnels_->lost(); },
                             [this] { return tunnels_->waiting(); }});
  targets.clients_reach_all = true;
  targets.bus_port = kBusPort;
  return targets;
}

void ServedCluster::BeginFaults() {
  faults::Targets targets = FaultTargets();
  recorder_->Watch(targets, drawn_.plan, true);
  targets.told = [this, draw = targets.told](size_t index, bool fired,
                                             const std::vector<size_t>& aimed_at) {
    draw(index, fired, aimed_at);
    std::string text = fmt::format("{} (scenario)", faults::NameOf(drawn_.plan[index].kind));
    for (const size_t node : aimed_at) text += " " + NameOf(node);
    Note(fired ? text : text + ": nothing to hit");
  };
  faults_ = std::make_unique<faults::Injector>(std::move(targets), drawn_.plan, drawn_.kinds);
  faults_->Arm();
}

void ServedCluster::EndFaults() { faults_->Heal(); }

// ---- time ----

void ServedCluster::AdvanceTo(Instant at) {
  while (now() < at) {
    const Instant until = std::min(at, now() + kLookEvery);
    do {
      relay_->Pump();
    } while (now() < until && world_.RunUntil([this] { return tunnels_->has_news(); }, until));
    Look();
  }
}

void ServedCluster::AdvanceToNews(Instant at) {
  do {
    relay_->Pump();
  } while (!relay_->has_news() && now() < at &&
           world_.RunUntil([this] { return tunnels_->has_news(); }, at));
}

bool ServedCluster::Step(bool order_waits, Instant blocked_until) {
  const Relay::Wait wait = relay_->Admit();
  const bool may_pass = wait == Relay::Wait::kOtherClients && now() + kStep <= blocked_until;
  if (wait != Relay::Wait::kNodes && !may_pass && !order_waits) return false;
  StepBy(kStep);
  return true;
}

void ServedCluster::PassIdle(Duration real) {
  const double speed = idle_speed_.value_or(form_.real_clock ? 1 : 0);
  const auto span =
      Duration::Micros(static_cast<int64_t>(static_cast<double>(real.micros()) * speed));
  if (span > Duration{}) StepBy(span);
}

// The date is corrected for the step's end, so that a long step expires no key early.
void ServedCluster::StepBy(Duration span) {
  if (followed_date_ != nullptr) {
    const WallTime before = std::exchange(stepped_date_, followed_date_());
    const Duration correction = Duration::Micros(stepped_date_.us - before.us) - span;
    for (const auto& host : hosts_) host->node()->sim_clock().StepWall(correction);
  }
  AdvanceTo(now() + span);
}

void ServedCluster::FollowDate(std::function<WallTime()> date) {
  CHECK(form_.stepped);
  followed_date_ = std::move(date);
  stepped_date_ = followed_date_();
  // A command runs at the beginning of its step.
  for (const auto& host : hosts_) {
    sim::SimClock& clock = host->node()->sim_clock();
    clock.StepWall(Duration::Micros(stepped_date_.us - clock.Wall().us) + kStep);
  }
}

std::string ServedCluster::ClockHint() const {
  if (!form_.stepped || form_.real_clock || !writes_.has_seen_ttl()) return "";
  return "in stepped time the date is in 2023, and no key expires while a client sleeps; a test "
         "that sleeps past a TTL or uses EXPIREAT needs --real-clock (pytest: --norn-real-clock)";
}

// What a node became, and processes that ended by themselves.
void ServedCluster::Look() {
  for (size_t i = 0; i < hosts_.size(); ++i) {
    ServerHost& host = *hosts_[i];
    if (host.failed()) {
      const std::string why = host.LastWords();
      host.Bury();
      Note(fmt::format("{} ended by itself{}{}", NameOf(i), why.empty() ? "" : ": ", why));
    }
    const NodeView* const view = host.view();
    std::string role;
    if (view != nullptr && view->self().is_primary()) {
      role = view->self().owns_slots() ? "primary of " + SlotsText(view->self().slots)
                                       : "primary without slots";
    } else if (view != nullptr) {
      const auto primary = NumberOf(view->self().primary);
      if (primary) role = "replica of " + NameOf(*primary);
    }
    if (host.TakesWrites() != takes_writes_[i]) {
      takes_writes_[i].flip();
      writes_.LookAtAll();
    }
    if (role == roles_[i] || role.empty()) continue;
    roles_[i] = role;
    if (IsPrimary(i)) last_primary_ = i;
    Note(fmt::format("{} is {}", NameOf(i), role));
  }
  recorder_->Look();
}

void ServedCluster::NoteAt(size_t place, std::string text) {
  const Instant at = place < events_.size() ? events_[place].at : now();
  events_.insert(events_.begin() + static_cast<ptrdiff_t>(place), {at, std::move(text)});
}

std::string ServedCluster::Page() {
  if (!HasPages()) return "";
  Timeline ended = timeline_;
  ended.End(now().ns);
  RunResult result;
  result.seed = seed_;
  result.drawn = drawn_.Text();
  result.virtual_s = age().seconds();
  return RunPage(ended, scenario_, result, fmt::format("norn-sim serve --seed {}", seed_));
}

// ---- nodes ----

std::string ServedCluster::NameOf(size_t node) const { return std::to_string(ports_[node]); }

size_t ServedCluster::NodeAt(size_t door) const {
  if (form_.offer != Offer::kShard || door < size()) return door % size();
  return OwnerOf(SlotId{0}).value_or(last_primary_);
}

std::string ServedCluster::AddressOf(size_t door) const {
  const size_t node = NodeAt(door);
  return fmt::format("{}:{}", hosts_[node]->node()->ip(),
                     ports_[form_.offer == Offer::kShard ? node : door]);
}

std::shared_ptr<Line> ServedCluster::Connect(size_t door, uint64_t tag) {
  return relay_->Open(door, tag);
}

bool ServedCluster::Refuses(size_t node) {
  return world_.fabric().host_state(hosts_[node]->node()->index()) == sim::HostState::kProcessGone;
}

bool ServedCluster::IsPrimary(size_t node) const {
  if (single()) return hosts_[node]->serving();
  const NodeView* const view = hosts_[node]->view();
  return view != nullptr && view->self().is_primary() && view->self().owns_slots();
}

bool ServedCluster::PrimariesTakeWrites() const {
  for (size_t i = 0; i < size(); ++i) {
    if (TakesPart(i) && IsPrimary(i) && !hosts_[i]->TakesWrites()) return false;
  }
  return true;
}

bool ServedCluster::HasSyncReplicas() const {
  return layout_.replicas > 0 && ParseInt64(drawn_.Option("target-sync-replicas")).value_or(0) != 0;
}

bool ServedCluster::RepliesAwaitReplicas() const {
  return HasSyncReplicas() && ParseInt64(drawn_.Option("durability-max-lag")).value_or(0) == 0;
}

std::optional<size_t> ServedCluster::PrimaryOf(size_t replica) const {
  const NodeView* const view = hosts_[replica]->view();
  if (view == nullptr || view->self().is_primary()) return std::nullopt;
  return NumberOf(view->self().primary);
}

std::optional<size_t> ServedCluster::NumberOf(const cluster::NodeId& id) const {
  for (size_t i = 0; i < hosts_.size(); ++i) {
    const NodeView* const view = hosts_[i]->view();
    if (view != nullptr && view->self().id == id) return i;
  }
  return std::nullopt;
}

std::optional<size_t> ServedCluster::OwnerOf(SlotId slot) const {
  if (single()) return 0;
  std::optional<size_t> owner;
  for (size_t i = 0; i < hosts_.size(); ++i) {
    if (!IsPrimary(i) || hosts_[i]->view()->OwnerOf(slot) != &hosts_[i]->view()->self()) continue;
    if (!owner || EpochOf(*hosts_[i]) > EpochOf(*hosts_[*owner])) owner = i;
  }
  return owner;
}

void ServedCluster::Kill(size_t node, const sim::CrashOptions& how) {
  writes_.LookAtAll();
  hosts_[node]->Crash(how);
}

void ServedCluster::Restart(size_t node) {
  if (hosts_[node]->node()->state() == sim::NodeState::kDown) hosts_[node]->Start();
}

bool ServedCluster::TakesPart(size_t node) const {
  return hosts_[node]->node()->state() == sim::NodeState::kRunning && !cut_off_.contains(node);
}

void ServedCluster::CutOff(const std::vector<size_t>& nodes) {
  cut_off_.insert(nodes.begin(), nodes.end());
}

void ServedCluster::Rejoin(const std::vector<size_t>& nodes) {
  for (const size_t node : nodes) cut_off_.erase(cut_off_.find(node));
}

std::string ServedCluster::Unsettled() const {
  if (single()) return hosts_[0]->serving() && TakesPart(0) ? "" : "the server does not run";
  std::map<cluster::NodeId, std::vector<cluster::SlotRange>> owners;
  for (size_t i = 0; i < hosts_.size(); ++i) {
    if (!TakesPart(i)) continue;
    const NodeView* const view = hosts_[i]->view();
    if (view == nullptr) return NameOf(i) + " is starting";
    if (!view->serves()) return NameOf(i) + " does not serve: the cluster is down for it";
    std::map<cluster::NodeId, std::vector<cluster::SlotRange>> seen;
    for (const auto& [id, node] : view->nodes()) {
      std::optional<size_t> number = NumberOf(id);
      if (number && !TakesPart(*number)) number.reset();
      if (!node.slots.empty() && !number) return "slots of a node that is gone wait for a failover";
      if (number && node.health != cluster::Health::kUp) {
        return fmt::format("{} holds {} for failed", NameOf(i), NameOf(*number));
      }
      if (!node.slots.empty()) seen[id] = node.slots;
    }
    if (!owners.empty() && seen != owners) return "nodes do not agree who owns which slot";
    owners = std::move(seen);
    if (view->self().is_primary()) continue;
    const std::optional<size_t> primary = PrimaryOf(i);
    if (!primary || !TakesPart(*primary)) return NameOf(i) + " follows a node that is gone";
    const DataPlace own = hosts_[i]->data(), theirs = hosts_[*primary]->data();
    if (own.history != theirs.history) return NameOf(i) + " has yet to copy its primary's data";
  }
  return owners.empty() ? "no node runs" : "";
}

}  // namespace norn::scenarios
