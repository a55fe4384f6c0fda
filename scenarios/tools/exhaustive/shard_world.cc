// ShardWorld: time, faults, and a process from its start to its end.

#include "scenarios/tools/exhaustive/shard_world.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace norn::scenarios::exhaustive {
namespace {

constexpr Duration kQuickLoad = Duration::Millis(50);
constexpr Duration kSlowLoadTime = Duration::Seconds(14);  // longer than any bounded wait
constexpr Duration kJoinsWhileLoading = Duration::Millis(100);
constexpr Duration kEmptyPrimaryAway = Duration::Seconds(2);
constexpr Duration kPauseTime = Duration::Seconds(3);
constexpr Duration kShutdownTimeout = Duration::Seconds(10);
constexpr Duration kProtocolStepsWaitMax = Duration::Seconds(4);

}  // namespace

ShardWorld::ShardWorld(const ShardConfig& config, LogSink log)
    : MemberBus({.nodes = config.layout.size(),
                 .seed = config.seed,
                 .save_delay = Duration::Millis(100),
                 .step_gap = Duration::Millis(1)}),
      config_(config),
      entropy_(~config.seed),
      hosts_(size()) {
  for (size_t i = 0; i < size(); ++i) StartProcess(i, kQuickLoad);
  Advance(Duration::Millis(200));
  member(0).slots().SetOwner(cluster::SlotSet::OfRange({SlotId{0}, SlotId{3}}), IdOf(0), now());
  for (size_t i = 1; i < size(); ++i) member(0).Meet(EndpointOf(i), now(), wall());
  Advance(Duration::Seconds(2));
  for (size_t i = 1; i < size(); ++i) {
    if (IsDataNode(i)) member(i).Replicate(IdOf(0), now());
    AfterEvent(i);
  }
  Advance(Duration::Seconds(3));
  for (size_t i = 0; i < size(); ++i) {
    if (CanHappen(Fault::kSave, i)) Inject(Fault::kSave, i);
    hosts_[i].backup = hosts_[i].durable;
  }
  // The voter table settles. The first fault finds one write that is not replicated, and three that everysec has not synced.
  Advance(Duration::Millis(7400));
  log_ = std::move(log);
  if (!IsConverged()) Fail("shard_recovers", 0, "has not formed its shard");
}

// ---- time ----

void ShardWorld::Advance(Duration span) {
  const Instant end = now() + span;
  while (!violation_ && now() < end) {
    RunUntil(std::min(end, tick_at_), {});
    if (!interrupted() && now() == tick_at_) Tick();
    if (interrupted()) return;
  }
}

// A write reaches the replicas, and is committed, one tick after it ran.
void ShardWorld::Tick() {
  tick_at_ = now() + kTick;
  writer_.reset();
  for (size_t i = 0; i < size(); ++i) {
    if (IsPaused(i)) continue;
    if (hosts_[i].process) AdvancePhase(i);
    if (!IsLoaded(i) || !process(i).primary) continue;
    Replicate(i, *process(i).primary);
    Persist(i);
  }
  for (size_t i = 0; i < size(); ++i) {
    if (!IsLoaded(i) || !IsDataNode(i)) continue;
    if (IsPaused(i)) {
      if (TakesWrites(i)) CheckWriter(i);  // it might continue at any moment
      continue;
    }
    if (process(i).reported == process(i).data && queued_actions(i).empty() &&
        member(i).view().self().shard == shard_) {
      CheckPosition(i, "reports", member(i).recovery().Position());
    }
    ReadAcks(i);
    if (process(i).primary) continue;
    if (TakesWrites(i)) Serve(i);
    Persist(i);
    Commit(i);
  }
}

void ShardWorld::CountProtocolStep(size_t node, std::string_view what) {
  Log(node, what);
  if (steps_left_ > 0 && --steps_left_ == 0) Interrupt();
}

void ShardWorld::OnDurableSave(size_t node) { CountProtocolStep(node, "@ saved nodes.conf"); }

void ShardWorld::Log(size_t node, std::string_view line) const {
  if (!log_) return;
  std::string text(line);
  for (size_t i = 0; i < size(); ++i)
    absl::StrReplaceAll({{IdOf(i).str(), fmt::format("n{}", i)}}, &text);
  const bool has_position = IsLoaded(node) && PositionOf(node).shard == shard_;
  log_(fmt::format(
      "{:6} n{} {:8} {}", (now() - Instant{}).millis(), node,
      has_position ? fmt::format("{}:{}", PositionOf(node).term, PositionOf(node).offset) : "-",
      text));
}

// ---- faults ----

bool ShardWorld::Reaches(size_t one, size_t other) const {
  const auto answers = [this](size_t node) {
    return !IsIsolated(node) && !IsSilent(node) && !IsPaused(node);
  };
  return answers(one) && answers(other);
}

bool ShardWorld::CanHappen(Fault fault, size_t node) const {
  if (node >= size() || hosts_[node].lost) return false;
  const bool alive = hosts_[node].process.has_value();
  const bool running = IsDataNode(node) && IsLoaded(node) &&
                       process(node).phase == Phase::kRunning && !IsPaused(node);
  switch (fault) {
    case Fault::kKill:
      return alive;
    case Fault::kPower:
    case Fault::kReboot:
      return alive && IsDataNode(node);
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
      return !alive && std::ranges::none_of(hosts_, &ModelNode::lost);
    case Fault::kStall:
      return running && !IsDiskStalled(node);
    case Fault::kUnstall:
      return IsDiskStalled(node);
    case Fault::kPause:
      return running && !process(node).primary;
    case Fault::kSave:
      return running && config_.storage == Storage::kSnapshot && !IsDiskStalled(node);
  }
  return false;
}

std::vector<FaultStep> ShardWorld::PossibleFaults() const {
  std::vector<FaultStep> possible;
  for (size_t kind = 0; kind < kFaultNames.size(); ++kind) {
    for (size_t node = 0; node < size(); ++node) {
      const auto fault = static_cast<Fault>(kind);
      if (CanHappen(fault, node)) possible.push_back({.fault = fault, .node = node});
    }
  }
  return possible;
}

void ShardWorld::Inject(Fault fault, size_t node) {
  ModelNode& host = hosts_[node];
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
      return;
  }
}

bool ShardWorld::Play(const FaultStep& step) {
  if (!CanHappen(step.fault, step.node)) return false;
  played_.push_back(step);
  if (log_) Log(step.node, "=== " + SequenceText({&step, 1}));
  Inject(step.fault, step.node);
  steps_left_ = step.counts_steps ? step.wait : 0;
  Advance(steps_left_ > 0 ? kProtocolStepsWaitMax : Duration::Millis(step.wait));
  steps_left_ = 0;
  return true;
}

// Stalled disks recover last, since the shard must not depend on that.
bool ShardWorld::Finish() {
  bool serves = false;
  for (const Fault repair : {Fault::kHeal, Fault::kUnstall}) {
    bool is_due = repair == Fault::kHeal;
    for (size_t i = 0; i < size() && !violation_; ++i) {
      if (!CanHappen(repair, i)) continue;
      Log(i, repair == Fault::kHeal ? "=== the isolation ends" : "=== the disk recovers");
      Inject(repair, i);
      is_due = true;
    }
    if (is_due) serves = AwaitService();
  }
  return serves;
}

bool ShardWorld::Replay(std::span<const FaultStep> steps) {
  for (const FaultStep& step : steps) {
    if (!violation_ && !Play(step)) return false;
  }
  Finish();
  return true;
}

// ---- a process ----

void ShardWorld::StartProcess(size_t node, Duration load_time) {
  if (IsSilent(node)) Kill(node);  // the host resets the connections of its last boot
  ModelProcess& self = hosts_[node].process.emplace(entropy_.Fork());
  self.started_at = now();
  self.first_file = SavedFile(node);
  self.phase_ends_at = now() + load_time;
  Log(node, "starts");
}

void ShardWorld::AdvancePhase(size_t node) {
  ModelProcess& self = process(node);
  const bool is_over = now() >= self.phase_ends_at;
  switch (self.phase) {
    case Phase::kLoading:
      if (is_over) return Load(node);
      if (!IsUp(node) && now() >= self.started_at + kJoinsWhileLoading) JoinBus(node);
      return;
    case Phase::kAway:
      if (is_over) BeginRunning(node);
      return;
    case Phase::kRunning:
      return;
    case Phase::kLeaving:
      if (!is_over && member(node).stop().Awaited(now()) != cluster::StopWait::kNothing) return;
      self.phase = Phase::kEnding;
      member(node).Stop(cluster::StopPhase::kEnding, Instant::Past(), now());
      return AfterEvent(node);
    case Phase::kEnding:
      return Exit(node);
  }
}

// As NodeReplication::RestoreHistory and RestoreTerms, DataId::Load, and StartupFile.
void ShardWorld::Load(size_t node) {
  ModelProcess& self = process(node);
  const DataFiles& files = hosts_[node].written;
  const std::optional<cluster::NodesFile>& file = self.first_file;
  for (size_t i = 0; file && i < size(); ++i) {
    if (file->Myself().replica_of == IdOf(i)) self.primary = i;
  }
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

  const bool is_empty_primary =
      file && !file->Myself().slots.empty() && PositionOf(node).shard != shard_;
  if (IsUp(node) || !is_empty_primary ||
      std::ranges::count(file->nodes, IdOf(node), &cluster::NodeLine::replica_of) == 0)
    return BeginRunning(node);
  self.phase = Phase::kAway;
  self.phase_ends_at = now() + kEmptyPrimaryAway;
}

void ShardWorld::JoinBus(size_t node) {
  cluster::MemberOptions options;
  options.topology.node_timeout = options.election.node_timeout = kNodeTimeout;
  options.topology.require_full_coverage = false;
  options.election.validity_factor = kValidityFactor;
  options.election.replica_ping_period = kPingPeriod;
  options.election.sync.target = config_.sync ? 1 : 0;
  options.witness = !IsDataNode(node);
  Create(node, std::move(options), process(node).first_file, kTick * 2);
  if (shard_.empty()) shard_ = member(node).view().self().shard;
  hosts_[node].joined_at = now();
  Step(node);
}

void ShardWorld::BeginRunning(size_t node) {
  process(node).phase = Phase::kRunning;
  IsUp(node) ? Step(node) : JoinBus(node);
  CountProtocolStep(node, "@ loaded its files");
  for (const auto& follow : std::exchange(process(node).deferred, {})) Follow(node, follow);
}

void ShardWorld::Exit(size_t node) {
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

void ShardWorld::EndProcess(size_t node, bool loses_power) {
  ModelNode& host = hosts_[node];
  loses_power ? Silence(node) : Kill(node);
  SetDiskStalled(node, false);
  host.process.reset();
  host.heard_until = now();
  if (loses_power) host.written = host.durable;
}

}  // namespace norn::scenarios::exhaustive
