#include "scenarios/tools/exhaustive/shard_model.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "engine/base/check.h"
#include "engine/cluster/member/current_data.h"
#include "net/cluster/startup_rules.h"

namespace norn::scenarios::exhaustive {

namespace action = cluster::member_action;

namespace {

constexpr Duration kQuickLoad = Duration::Millis(50);
constexpr Duration kSlowLoadTime = Duration::Seconds(14);  // longer than any bounded wait
// A quick crash loop is never silent for a node timeout, and a slow one is in each round.
constexpr Duration kShortFatalLoad = Duration::Millis(500);
constexpr Duration kLongFatalLoad = Duration::Seconds(3);
constexpr Duration kSupervisorPause = Duration::Seconds(3);
constexpr Duration kJoinsWhileLoading = Duration::Millis(100);
constexpr Duration kPauseTime = Duration::Seconds(3);
constexpr Duration kShutdownTimeout = Duration::Seconds(10);
constexpr Duration kProtocolStepsWaitMax = Duration::Seconds(4);

constexpr Duration kWritePeriod = Duration::Millis(200);
constexpr Duration kReconnectDelay = Duration::Millis(100);
constexpr Duration kTransferTime = Duration::Millis(300);
constexpr Duration kRewriteTime = Duration::Millis(200);
constexpr Duration kLastCommitWait = Duration::Seconds(1);
constexpr StreamOffset kBytesPerTick = 8 * kWriteBytes;

}  // namespace

// Connects the server's wiring to one process of the model, as Cluster does to a real one.
class ShardModel::Wiring final : public net::ShardWiring {
 public:
  Wiring(ShardModel& model, size_t node)
      : ShardWiring(model.process(node).role),
        model_(model),
        node_(node),
        self_(model.process(node)) {}

 private:
  const cluster::Member* started_member() const override {
    return model_.hosts_.IsLoaded(node_) ? &model_.member(node_) : nullptr;
  }
  Instant Now() override { return model_.now(); }
  void StepSoon() override { model_.StepSoon(node_); }
  bool ChangesPrimary() const override {
    const auto follows = [](const auto& next) {
      return std::holds_alternative<action::Follow>(next);
    };
    return !self_.deferred.empty() || std::ranges::any_of(model_.queued_actions(node_), follows);
  }
  cluster::DataFacts StorageFacts() override { return model_.StorageFacts(node_); }
  bool IsDataDropped() override { return false; }
  bool KeepsLog() override { return model_.config_.keeps_log(); }
  void RequestSave() override {}  // only the fault `save` takes such a snapshot
  void BeforeTerm(const cluster::ShardRecovery::Term& term) override {
    model_.BeforeTerm(node_, term);
  }
  void ApplyCommitRule(cluster::WriteFence& /*fence*/) override {}  // Commit reads the rule itself
  PrimaryFacts Primary() const override {
    return {.id = self_.primary ? model_.IdOf(*self_.primary).view() : std::string_view(),
            .has_terms = true,
            .resume_target = self_.resume_target};
  }
  void RetryLinkSoon() override {
    if (self_.link.id == 0) self_.link.due_at = model_.now();
  }
  void DisconnectReplicas() override { model_.DropFeeds(node_); }

  ShardModel& model_;
  const size_t node_;
  ModelProcess& self_;
};

ShardModel::ShardModel(const ShardConfig& config, LogSink log)
    : MemberBus({.nodes = config.layout.size(),
                 .seed = config.seed,
                 .save_delay = Duration::Millis(100),
                 .step_gap = Duration::Millis(1)}),
      config_(config),
      entropy_(~config.seed),
      hosts_(config_, *this),
      checker_(config_, *this, hosts_, tree_,
               [this](size_t node, std::string_view line) { Log(node, line); }) {
  for (size_t i = 0; i < size(); ++i) StartProcess(i, kQuickLoad);
  Advance(Duration::Millis(200));
  member(0).slots().SetOwner(cluster::SlotSet::OfRange({SlotId{0}, SlotId{3}}), IdOf(0), now());
  for (size_t i = 1; i < size(); ++i) member(0).Meet(EndpointOf(i), now(), wall());
  Advance(Duration::Seconds(2));
  for (size_t i = 1; i < size(); ++i) {
    if (hosts_.IsDataNode(i)) member(i).Replicate(IdOf(0), now());
    AfterEvent(i);
  }
  Advance(Duration::Seconds(3));
  for (size_t i = 0; i < size(); ++i) {
    if (config_.keeps_files() && CanHappen(Fault::kSave, i)) Inject(Fault::kSave, i);
    hosts_[i].backup = hosts_[i].durable;
  }
  // The voter table settles. The first fault finds one write that is not replicated, and three that everysec has not synced.
  Advance(Duration::Millis(7400));
  log_ = std::move(log);
  if (!checker_.IsConverged()) checker_.Fail("shard_recovers", 0, "has not formed its shard");
}

// ---- time ----

void ShardModel::Advance(Duration span) {
  const Instant end = now() + span;
  while (!checker_.violation() && now() < end) {
    RunUntil(std::min(end, tick_at_), {});
    if (!interrupted() && now() == tick_at_) Tick();
    if (interrupted()) return;
  }
}

// A write reaches the replicas, and is committed, one tick after it ran.
void ShardModel::Tick() {
  tick_at_ = now() + kTick;
  checker_.OnTick();
  for (size_t i = 0; i < size(); ++i) {
    if (IsPaused(i)) continue;
    if (hosts_[i].loop) AdvanceCrashLoop(i);
    if (hosts_[i].process) AdvancePhase(i);
    if (!hosts_.IsLoaded(i) || !process(i).primary) continue;
    Replicate(i, *process(i).primary);
    Persist(i);
  }
  for (size_t i = 0; i < size(); ++i) {
    if (!hosts_.IsLoaded(i) || !hosts_.IsDataNode(i)) continue;
    if (IsPaused(i)) {
      if (TakesWrites(i)) checker_.CheckWriter(i);  // it might continue at any moment
      continue;
    }
    if (process(i).reported == process(i).data && queued_actions(i).empty() &&
        member(i).view().self().shard == hosts_.shard()) {
      checker_.CheckPosition(i, "reports", member(i).recovery().Position());
    }
    ReadAcks(i);
    if (process(i).primary) continue;
    const bool takes_writes = TakesWrites(i);
    process(i).wiring->NoteLeading(takes_writes);
    process(i).was_current |= takes_writes || cluster::LeaseProvesDataCurrent(member(i), now());
    if (takes_writes) Serve(i);
    Persist(i);
    Commit(i);
  }
  checker_.AfterTick();
}

void ShardModel::CountProtocolStep(size_t node, std::string_view what) {
  Log(node, what);
  if (steps_left_ > 0 && --steps_left_ == 0) Interrupt();
}

void ShardModel::OnDurableSave(size_t node) { CountProtocolStep(node, "@ saved nodes.conf"); }

void ShardModel::Log(size_t node, std::string_view line) const {
  if (!log_) return;
  std::string text(line);
  for (size_t i = 0; i < size(); ++i)
    absl::StrReplaceAll({{IdOf(i).str(), fmt::format("n{}", i)}}, &text);
  const bool has_position =
      hosts_.IsLoaded(node) && process(node).Position().shard == hosts_.shard();
  log_(fmt::format("{:6} n{} {:8} {}", (now() - Instant{}).millis(), node,
                   has_position ? fmt::format("{}:{}", process(node).Position().term,
                                              process(node).Position().offset)
                                : "-",
                   text));
}

// ---- faults ----

bool ShardModel::CanHappen(Fault fault, size_t node) const {
  if (node >= size() || hosts_[node].lost) return false;
  const bool alive = hosts_[node].process.has_value();
  const bool running = hosts_.IsDataNode(node) && hosts_.IsLoaded(node) &&
                       process(node).phase == Phase::kRunning && !IsPaused(node);
  switch (fault) {
    case Fault::kKill:
      return alive;
    case Fault::kPower:
    case Fault::kReboot:
      return alive && hosts_.IsDataNode(node);
    case Fault::kStop:
      return running;
    case Fault::kStart:
      return !alive;
    case Fault::kIsolate:
      return alive && !IsIsolated(node);
    case Fault::kHeal:
      return IsIsolated(node);
    case Fault::kFailover: {
      if (!running) return false;
      const cluster::Topology& view = member(node).view();
      const cluster::ClusterNode* const primary = view.Find(view.self().primary);
      return primary != nullptr && primary->health != cluster::Health::kFailed &&
             member(node).report().LineOf(*primary).connected && view.self().history.has_data;
    }
    case Fault::kWipe:
    case Fault::kRestore:
    case Fault::kSlowLoad:
      return !alive && hosts_[node].written.image.has_value();
    case Fault::kLose:
      return !alive && !hosts_.IsAnyLost();
    case Fault::kStall:
      return running && !IsDiskStalled(node);
    case Fault::kUnstall:
      return IsDiskStalled(node);
    case Fault::kPause:
      return running && !process(node).primary;
    case Fault::kSave:
      return running && !config_.keeps_log() && !IsDiskStalled(node);
    case Fault::kCrashLoop:
    case Fault::kSlowLoop:
      return hosts_[node].written.image.has_value() && !hosts_.IsAnyLost();
  }
  return false;
}

void ShardModel::Inject(Fault fault, size_t node) {
  ModelNode& host = hosts_[node];
  checker_.OnFault(fault, node);
  switch (fault) {
    case Fault::kKill:
    case Fault::kPower:
      return EndProcess(node, fault == Fault::kPower);
    case Fault::kReboot:
      EndProcess(node, /*loses_power=*/true);
      return StartProcess(node, kQuickLoad);
    case Fault::kStop:
      process(node).phase = Phase::kLeaving;
      process(node).phase_ends_at = now() + kShutdownTimeout;
      member(node).Stop(cluster::StopPhase::kLeaving, process(node).phase_ends_at, now());
      return AfterEvent(node);
    case Fault::kStart:
      return StartProcess(node, kQuickLoad);
    case Fault::kSlowLoad:
      return StartProcess(node, kSlowLoadTime);
    case Fault::kIsolate:
      host.isolated_at = now();
      return SetIsolated(node, true);
    case Fault::kHeal:
      // The last messages of a process that was killed meanwhile arrive now.
      for (size_t i = 0; i < size(); ++i) {
        if (!IsSilent(i) && hosts_[i].heard_until >= host.isolated_at)
          hosts_[i].heard_until = now();
      }
      host.repaired_at = std::max(host.repaired_at, now());
      return SetIsolated(node, false);
    case Fault::kFailover:
      Step(node);
      if (CanHappen(fault, node)) member(node).Failover(cluster::ManualMode::kNormal, now());
      return AfterEvent(node);
    case Fault::kWipe:
    case Fault::kRestore:
      host.written = host.durable = fault == Fault::kWipe ? DataFiles() : host.backup;
      host.restored = host.written.data_id != 0;
      return StartProcess(node, kQuickLoad);
    case Fault::kLose:
      host.lost = true;
      return;
    case Fault::kStall:
    case Fault::kUnstall:
      host.repaired_at = std::max(host.repaired_at, now());
      return SetDiskStalled(node, fault == Fault::kStall);
    case Fault::kPause:
      host.repaired_at = now() + kPauseTime;
      return Pause(node, kPauseTime);
    case Fault::kSave:
      WriteImage(node);
      host.durable = host.written;
      host.has_files = true;
      return;
    case Fault::kCrashLoop:
      return BeginCrashLoop(node, kShortFatalLoad, Duration());
    case Fault::kSlowLoop:
      return BeginCrashLoop(node, kLongFatalLoad, kSupervisorPause);
  }
}

void ShardModel::InjectAndWait(const FaultStep& step) {
  if (log_) Log(step.node, "=== " + SequenceText({&step, 1}));
  Inject(step.fault, step.node);
  steps_left_ = step.counts_steps ? step.wait : 0;
  Advance(steps_left_ > 0 ? kProtocolStepsWaitMax : Duration::Millis(step.wait));
  steps_left_ = 0;
}

// ---- a process ----

void ShardModel::StartProcess(size_t node, Duration load_time) {
  if (IsSilent(node)) Kill(node);  // the host resets the connections of its last boot
  ModelProcess& self = hosts_[node].process.emplace(entropy_.Fork());
  self.wiring = std::make_unique<Wiring>(*this, node);
  self.started_at = now();
  self.first_file = SavedFile(node);
  self.phase_ends_at = now() + load_time;
  Log(node, "starts");
}

void ShardModel::BeginCrashLoop(size_t node, Duration load, Duration pause) {
  ModelNode& host = hosts_[node];
  if (host.process) EndProcess(node, /*loses_power=*/false);
  host.lost = true;
  host.loop = {.load = load, .pause = pause, .starts_at = now()};
}

void ShardModel::AdvanceCrashLoop(size_t node) {
  ModelNode& host = hosts_[node];
  if (host.process && now() >= host.process->phase_ends_at) {
    Log(node, "dies in its load");
    EndProcess(node, /*loses_power=*/false);
    host.loop->starts_at = now() + host.loop->pause;
  }
  if (!host.process && now() >= host.loop->starts_at) StartProcess(node, host.loop->load);
}

void ShardModel::AdvancePhase(size_t node) {
  ModelProcess& self = process(node);
  const bool is_over = now() >= self.phase_ends_at;
  switch (self.phase) {
    case Phase::kLoading:
      if (is_over) return Load(node);
      if (IsUp(node) || now() < self.started_at + kJoinsWhileLoading) return;
      if (self.first_file && net::PeersKnowLoading(*self.first_file)) JoinBus(node);
      return;
    case Phase::kAway:
      if (is_over) BeginRunning(node);
      return;
    case Phase::kRunning:
      return;
    case Phase::kLeaving:
      if (!is_over && member(node).stop().Awaited(now()) != cluster::StopWait::kNothing) return;
      self.phase = Phase::kEnding;
      self.role.SetLeaving(true);
      member(node).Stop(cluster::StopPhase::kEnding, Instant::Past(), now());
      return AfterEvent(node);
    case Phase::kEnding:
      return Exit(node);
  }
}

// As NodeReplication::RestoreHistory and RestoreTerms, and DataId::Load.
void ShardModel::Load(size_t node) {
  ModelProcess& self = process(node);
  const DataFiles& files = hosts_[node].written;
  const std::optional<cluster::NodesFile>& file = self.first_file;
  if (const cluster::NodeLine* const first = file ? net::FirstPrimaryOf(*file) : nullptr) {
    self.primary = NodeAt(first->ip.str());
    self.role.Follow(first->ip.str(), first->tcp_port);
  }
  hosts_[node].has_files = files.image.has_value();
  LoadedFiles loaded;
  if (const std::optional<DataImage>& image = files.image) {
    self.data = image->data;
    self.primary ? self.stream.RestoreAsReplica(image->point)
                 : self.stream.RestoreAsPrimary(image->point);
    loaded = {.has_keys = image->data != 0, .offset = image->point.offset, .history = image->terms};
  } else {
    self.primary ? self.stream.Demote() : self.stream.Activate();
  }
  TermHistory terms = cluster::ShardRecovery::HistoryOfFiles(loaded, file, /*origin=*/0);
  if (!self.primary) terms.Seal(self.stream.offset());
  self.stream.SetTerms(std::move(terms));
  self.data_id = files.data_id != 0 ? files.data_id : entropy_.Next() | 1;

  if (IsUp(node) || !file) return BeginRunning(node);
  const auto away = net::TimeOffBusOf(*file, self.stream.terms(), kNodeTimeout);
  if (!away) return BeginRunning(node);
  self.phase = Phase::kAway;
  self.phase_ends_at = now() + away->span;
}

void ShardModel::JoinBus(size_t node) {
  cluster::MemberOptions options;
  options.topology.node_timeout = options.election.node_timeout = kNodeTimeout;
  options.topology.require_full_coverage = false;
  options.election.validity_factor = kValidityFactor;
  options.election.replica_ping_period = kPingPeriod;
  options.election.sync.target = config_.sync ? 1 : 0;
  options.election.unclean_recovery = true;
  options.witness = !hosts_.IsDataNode(node);
  Create(node, std::move(options), process(node).first_file, kTick * 2);
  if (hosts_.shard().empty()) hosts_.set_shard(member(node).view().self().shard);
  hosts_[node].joined_at = now();
  Step(node);
}

void ShardModel::BeginRunning(size_t node) {
  process(node).phase = Phase::kRunning;
  IsUp(node) ? Step(node) : JoinBus(node);
  CountProtocolStep(node, "@ loaded its files");
  for (const auto& follow : std::exchange(process(node).deferred, {})) Follow(node, follow);
}

void ShardModel::Exit(size_t node) {
  ModelNode& host = hosts_[node];
  if (!IsDiskStalled(node)) {
    if (config_.keeps_files()) {
      WriteImage(node);
      host.written.data_id = process(node).data_id;
      host.durable = host.written;
    }
    Step(node);
    SaveFile(node);
  }
  CountProtocolStep(node, "@ exits");
  EndProcess(node, /*loses_power=*/false);
}

void ShardModel::EndProcess(size_t node, bool loses_power) {
  ModelNode& host = hosts_[node];
  loses_power ? Silence(node) : Kill(node);
  SetDiskStalled(node, false);
  host.process.reset();
  if (!host.loop) host.heard_until = now();
  if (loses_power) host.written = host.durable;
}

// ---- the facts and actions of a member ----

std::vector<cluster::SyncAck> ShardModel::AcksAt(size_t node) const {
  std::vector<cluster::SyncAck> acks;
  for (const auto& [replica, feed] : process(node).feeds) {
    if (feed.ack.member.data_id != 0) acks.push_back(feed.ack);
  }
  return acks;
}

cluster::DataFacts ShardModel::DataOf(size_t node) {
  if (hosts_.IsLoaded(node)) process(node).reported = process(node).data;
  return process(node).wiring->Data();
}

cluster::DataFacts ShardModel::StorageFacts(size_t node) const {
  if (!hosts_.IsLoaded(node))
    return {.loading = true, .keeps_files = true, .files_are_leftover = !config_.keeps_files()};
  const ModelProcess& self = process(node);
  cluster::DataFacts facts{.has_data = true,
                           .files_are_current = !self.saved_at,
                           .keeps_files = HasFiles(node),
                           .keeps_log = config_.keeps_log(),
                           .disk_stalled_for = now() - self.log_hangs_since.value_or(now()),
                           .files_are_leftover = !config_.keeps_files()};
  if (config_.sync) {
    facts.sync = cluster::SyncFacts{.data_id = self.data_id,
                                    .leads = !self.primary,
                                    .offset = self.stream.offset(),
                                    .committed = self.committed,
                                    .acks = AcksAt(node)};
  }
  return facts;
}

void ShardModel::BeforeNewLink(size_t node) {
  if (net::ShardWiring::HasStaleOffset(member(node), process(node).wiring->Data())) Step(node);
}

void ShardModel::BeforeActions(size_t node) {
  if (!hosts_.IsLoaded(node)) return;
  if (AreWritesHeld(node)) {
    process(node).reports_hold_by.reset();
    member(node).OnWritesHeld(DataOf(node), now());
  }
  process(node).wiring->UpdateFence();
}

void ShardModel::BeforeTerm(size_t node, const cluster::ShardRecovery::Term& term) {
  if (term.shard != hosts_.shard()) return;
  ModelProcess& self = process(node);
  checker_.CheckWinner(node);
  tree_.BeginTerm({.number = member(node).election().record().reign,
                   .id = term.entry.id,
                   .primary = node,
                   .base = self.data,
                   .base_term = self.Position().term,
                   .newest = tree_.newest(),
                   .recovering = self.recovering});
  self.recovering = false;
  Log(node, term.entry.unclean ? "begins an unclean term" : "begins a term");
}

// As ActionRunner, whose waits need fibers.
void ShardModel::Apply(size_t node, const cluster::MemberAction& next) {
  ModelProcess& self = process(node);
  if (const auto* log = std::get_if<action::Log>(&next)) {
    if (log->level >= action::Log::Level::kNotice) Log(node, log->line);
  } else if (const auto* follow = std::get_if<action::Follow>(&next)) {
    hosts_.IsLoaded(node) ? Follow(node, *follow) : self.deferred.push_back(*follow);
  } else if (std::holds_alternative<action::BecomePrimary>(next)) {
    Promote(node);
  } else if (std::holds_alternative<action::PauseWrites>(next)) {
    self.holds_writes = true;
    self.reports_hold_by = config_.sync ? now() + kLastCommitWait : now();
    StepSoon(node);
    CountProtocolStep(node, "@ pauses writes");
  } else if (std::holds_alternative<action::ResumeWrites>(next)) {
    self.holds_writes = false;
    self.reports_hold_by.reset();
  } else if (hosts_.IsDataNode(node)) {
    checker_.Fail("last_copy_kept", node, "drops the keys of its shard");
  }
}

void ShardModel::Follow(size_t node, const action::Follow& follow) {
  ModelProcess& self = process(node);
  if (!follow.same_shard) {
    self.data_id = entropy_.Next() | 1;
    hosts_[node].written.data_id = hosts_[node].durable.data_id = 0;
  }
  if (self.primary == NodeAt(follow.ip)) return;
  self.role.SaveDataAge(now());
  CloseLink(node);
  self.link_status = {};
  self.role.Follow(follow.ip, follow.port);
  if (!self.primary) self.stream.Demote();
  self.primary = NodeAt(follow.ip);
  self.resume_target = 0;
  CountProtocolStep(node, "@ follows n" + std::to_string(*self.primary));
}

void ShardModel::Promote(size_t node) {
  if (!hosts_.IsLoaded(node))
    return checker_.Fail("best_recovers", node, "is promoted while it loads");
  ModelProcess& self = process(node);
  if (!self.primary) return;
  checker_.CheckReplacement(node, *self.primary);
  CloseLink(node);
  self.primary.reset();
  self.was_current = true;
  self.committed = -1;
  self.role.Promote(now());
  DropFeeds(node);
  StepSoon(node);
  CountProtocolStep(node, "@ becomes a primary");
}

// ---- ReplicaLink, and FeedDirectory at its other end ----

void ShardModel::DropFeeds(size_t node) {
  if (!process(node).feeds.empty()) process(node).role.OnReplicaLeft();
  process(node).feeds.clear();
}

void ShardModel::CloseLink(size_t node) {
  ModelProcess& self = process(node);
  if (!std::exchange(self.link, {}).up) return;
  self.role.OnLinkUp(false, now());
  self.link_status = {.state = LinkState::kConnect, .was_up = true, .down_since = now()};
}

void ShardModel::Replicate(size_t node, size_t source) {
  if (!hosts_.Reaches(node, source)) return;
  ModelProcess& self = process(node);
  if (self.link.id == 0) return RequestSync(node, source);
  if (!hosts_.IsLoaded(source) || !process(source).feeds.contains(node)) return CloseLink(node);
  if (self.link.full_sync) return LoadFullSync(node, source);
  const WriteId next = tree_.Prefix(process(source).data, self.stream.offset() + kBytesPerTick);
  if (!tree_.Holds(next, self.data))
    return checker_.Fail("position_true", node, "follows a stream that lacks some of its writes");
  // A primary sends PINGs, and a replica only repeats its own primary.
  if (next != self.data || !process(source).primary) self.link_status.last_io = now();
  while (self.stream.offset() < tree_[next].offset) self.stream.AppendPing();
  self.data = next;
  self.recovering &= self.data < self.link.catch_up_to;
}

void ShardModel::RequestSync(size_t node, size_t source) {
  ModelProcess& self = process(node);
  if (now() < self.link.due_at || !hosts_.IsLoaded(source)) return;
  self.link.due_at = now() + kReconnectDelay;
  ModelProcess& giver = process(source);
  const SyncRequest request{
      .psync = true, .id = self.stream.lineage().id(), .at = self.stream.offset()};
  if (!giver.role.SyncRefusal(request, {}).empty()) return;
  const bool resumes = giver.stream.Answer(request, {}).kind == SyncAnswer::Kind::kContinue;
  if (!resumes && !net::FenceAllowsFullSync(giver.wiring->fence(), now())) return;

  self.link.id = entropy_.Next() | 1;
  giver.feeds[node] = {.link_id = self.link.id};
  // The stream notes that a replica knows its id. The writes themselves are read from the tree.
  giver.stream.StartFeed(ClientId{node}, giver.stream.offset());
  giver.stream.StopFeed(ClientId{node});
  if (!resumes) {
    self.link.full_sync = giver.Image();
    self.link.due_at = now() + kTransferTime;
    return;
  }
  self.stream.SetTerms(giver.stream.terms());
  self.resume_target = giver.stream.offset();
  const bool new_id = self.stream.AdoptContinue(giver.stream.lineage().id());
  if (new_id) DropFeeds(node);
  self.role.hooks().OnResumed(new_id);
  CountProtocolStep(node, "@ resumes");
  BeginStream(node, source);
}

void ShardModel::LoadFullSync(size_t node, size_t source) {
  ModelProcess& self = process(node);
  if (now() < self.link.due_at || (config_.keeps_files() && IsDiskStalled(node))) return;
  const DataImage image = *std::exchange(self.link.full_sync, std::nullopt);
  persist::RdbInfo copy;
  copy.replication_id = image.point.id;
  copy.replication_offset = image.point.offset;
  copy.terms = image.terms;
  const TermHistory terms = self.wiring->HistoryOfCopy(copy);
  if (HasFiles(node)) {
    if (self.wiring->MustSetAside(copy, terms)) {
      checker_.OnSavedAside(self.data);
      Log(node, "saves its data aside");
    }
    checker_.CheckErasure(node, image.data, terms);
  }
  DropFeeds(node);
  self.role.hooks().OnFullSync({});
  self.data = image.data;
  self.stream.AdoptFullCopy(image.point.id, image.point.offset, image.point.db);
  self.stream.SetTerms(terms);
  self.resume_target = 0;
  self.saved_at = config_.keeps_files() ? now() + kRewriteTime : Instant::Never();
  CountProtocolStep(node, "@ loaded a full sync");
  BeginStream(node, source);
}

void ShardModel::BeginStream(size_t node, size_t source) {
  ModelProcess& self = process(node);
  self.link.up = self.was_current = true;
  self.link_status.state = LinkState::kConnected;
  self.link_status.last_io = now();
  self.role.OnLinkUp(true, now());
  self.link.catch_up_to =
      std::max(process(source).reported, tree_.Prefix(process(source).data, self.resume_target));
  self.recovering &= self.data < self.link.catch_up_to;
  self.safe_offset = -1;
}

// ---- Persistence, DataId and DiskWatch ----

void ShardModel::Persist(size_t node) {
  ModelNode& host = hosts_[node];
  ModelProcess& self = process(node);
  const std::optional<DataImage>& image = host.written.image;
  if (!config_.keeps_log()) self.safe_offset = self.stream.offset();
  const bool log_is_behind =
      config_.keeps_log() && !self.saved_at &&
      (!image || image->data != self.data || image->terms != self.stream.terms().text());
  if (IsDiskStalled(node)) {
    if (log_is_behind && !self.log_hangs_since) self.log_hangs_since = now();
    return;
  }
  self.log_hangs_since.reset();
  if (self.saved_at && now() >= *self.saved_at) {
    WriteImage(node);
    host.durable.image = image;
    CountProtocolStep(node, "@ saved the full sync");
  }
  if (self.saved_at && config_.storage == Storage::kEverySec) {  // D6 of data_id.h
    host.written.data_id = host.durable.data_id = 0;
    self.safe_offset = self.stream.offset();
  }
  if (self.saved_at) return;
  if (log_is_behind) WriteImage(node);
  const bool always = config_.storage == Storage::kAlways;
  if (always ? log_is_behind : IsDue(Duration::Seconds(1))) host.durable.image = image;
  host.written.data_id = config_.keeps_log() ? self.data_id : 0;
  host.durable.data_id = always ? self.data_id : 0;
  host.restored = host.restored && !tree_.Holds(self.data, checker_.committed());
  self.safe_offset = self.stream.offset();
}

void ShardModel::WriteImage(size_t node) {
  const cluster::DataPosition position = process(node).Position();
  checker_.CheckPosition(node, "stores",
                         {position.shard == hosts_.shard(), position.term, position.offset});
  hosts_[node].written.image = process(node).Image();
  process(node).saved_at.reset();
}

// ---- SyncReplication, and the client ----

void ShardModel::ReadAcks(size_t node) {
  ModelProcess& self = process(node);
  const size_t left = std::erase_if(self.feeds, [&](const auto& entry) {
    const auto& [replica, feed] = entry;
    return hosts_.Reaches(node, replica) &&
           (!hosts_.IsLoaded(replica) || process(replica).link.id != feed.link_id);
  });
  if (left > 0) self.role.OnReplicaLeft();
  if (!config_.sync) return;
  if (left > 0) StepSoon(node);
  for (auto& [replica, feed] : self.feeds) {
    if (!hosts_.Reaches(node, replica) || !process(replica).link.up) continue;
    feed.ack = {{IdOf(replica), process(replica).data_id}, process(replica).safe_offset};
  }
}

void ShardModel::Commit(size_t node) {
  ModelProcess& self = process(node);
  const cluster::SyncKeeper& keeper = member(node).election().keeper();
  if (keeper.serves()) checker_.OnSetAgreed(keeper.agreed());
  // A log that is being rewritten after a full sync delays only commits.
  StreamOffset point = self.saved_at ? self.stream.offset() : self.safe_offset;
  if (config_.sync) point = keeper.rule().CommitPoint(self.safe_offset, AcksAt(node));
  if (point > self.committed && (config_.sync || checker_.writer() == node)) {
    self.committed = point;
    const WriteId write = tree_.Prefix(self.data, point);
    if (tree_.Acknowledge(write)) checker_.OnAcknowledged(write);
    if (config_.sync) checker_.CheckCommit(node, write);
  }
  if (AreWritesHeld(node)) AfterEvent(node);
}

// Tells whether a pause has taken effect that the member does not know of yet.
bool ShardModel::AreWritesHeld(size_t node) const {
  const ModelProcess& self = process(node);
  return self.reports_hold_by &&
         (now() >= *self.reports_hold_by || self.committed >= self.stream.offset());
}

bool ShardModel::TakesWrites(size_t node) const {
  const cluster::Topology& view = member(node).view();
  if (process(node).holds_writes || process(node).phase == Phase::kEnding ||
      !view.self().owns_slots() || !view.health().state().ok)
    return false;
  const cluster::WriteFence& fence = process(node).wiring->fence();
  return now() < fence.until && fence.refusal == cluster::WriteFence::Refusal::kNone;
}

void ShardModel::Serve(size_t node) {
  ModelProcess& self = process(node);
  checker_.CheckWriter(node);
  if (!IsDue(kWritePeriod)) return;
  self.data = tree_.Append(self.data, member(node).election().record().reign, now());
  self.stream.AppendPing();
  CHECK(self.stream.offset() == tree_[self.data].offset);
  self.role.OnStreamGrew();
}

}  // namespace norn::scenarios::exhaustive
