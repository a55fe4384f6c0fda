#pragma once
// One shard under a sequence of faults, with a client that writes five times a second.
//
// The decisions are the engine's: Member with ShardRecovery, PrimaryStream, TermHistory and CommitRule. What net/ and engine/node do
// around them is modelled, in ticks of 50 ms: starts and stops, files, the data id, and the replication link. So confirm a finding
// in the full simulator or on a server. scenarios/tools/explore/exhaustive.md lists the faults and the checks.
//
// The same configuration and steps give the same run.

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/exhaustive/fault_sequence.h"
#include "scenarios/tools/exhaustive/model_node.h"
#include "scenarios/tools/exhaustive/write_tree.h"
#include "scenarios/tools/failover/member_bus.h"

namespace norn::scenarios::exhaustive {

struct Violation {
  std::string_view check;
  std::string detail;
};

class ShardWorld final : private MemberBus {
 public:
  using LogSink = std::function<void(const std::string&)>;

  // Forms the shard. `log` gets the lines of the members and the model from then on.
  explicit ShardWorld(const ShardConfig& config, LogSink log = {});

  // Returns the faults that can happen now, without waits.
  std::vector<FaultStep> PossibleFaults() const;
  // Injects the fault and waits. Returns false if the fault cannot happen now.
  bool Play(const FaultStep& step);
  // Ends the faults, and runs until the shard serves. Returns false if it does not, which shard_recovers may allow.
  bool Finish();
  // Plays the steps and finishes. Returns false at a fault that cannot happen.
  bool Replay(std::span<const FaultStep> steps);

  const ShardConfig& config() const { return config_; }
  const std::vector<FaultStep>& played() const { return played_; }
  // The first one; time stops there.
  const std::optional<Violation>& violation() const { return violation_; }

 private:
  using Phase = ModelProcess::Phase;
  static constexpr Duration kTick = Duration::Millis(50);
  static constexpr Duration kNodeTimeout = Duration::Seconds(2);
  // Lower than the defaults, so that data grows too old within a wait of 12 s.
  static constexpr int64_t kValidityFactor = 3;
  static constexpr Duration kPingPeriod = Duration::Seconds(1);

  ModelProcess& process(size_t node) { return *hosts_[node].process; }
  const ModelProcess& process(size_t node) const { return *hosts_[node].process; }
  bool IsDataNode(size_t node) const { return config_.layout[node] == 'd'; }
  bool IsLoaded(size_t node) const { return IsUp(node) && process(node).phase >= Phase::kRunning; }
  bool Reaches(size_t one, size_t other) const;
  bool IsDue(Duration period) const { return now().ns % period.ns == 0; }

  // ---- time, faults and processes (shard_world.cc) ----
  void Advance(Duration span);
  void Tick();
  void CountProtocolStep(size_t node, std::string_view what);
  void OnDurableSave(size_t node) override;
  void Log(size_t node, std::string_view line) const;
  bool CanHappen(Fault fault, size_t node) const;
  void Inject(Fault fault, size_t node);
  void StartProcess(size_t node, Duration load_time);
  void AdvancePhase(size_t node);
  void Load(size_t node);
  void JoinBus(size_t node);
  void BeginRunning(size_t node);
  void Exit(size_t node);
  void EndProcess(size_t node, bool loses_power);

  // ---- roles, replication and files (shard_world_data.cc) ----
  cluster::DataFacts DataOf(size_t node) override;
  void Apply(size_t node, const cluster::MemberAction& action) override;
  void BeforeActions(size_t node) override { RecordTerm(node); }
  void BeforeNewLink(size_t node) override;
  cluster::DataPosition PositionOf(size_t node) const;
  std::vector<cluster::SyncAck> AcksAt(size_t node) const;
  void RecordTerm(size_t node);
  void Follow(size_t node, const cluster::member_action::Follow& follow);
  void Promote(size_t node);
  void DropFeeds(size_t node);
  void Replicate(size_t node, size_t source);
  void RequestSync(size_t node, size_t source);
  void LoadFullSync(size_t node, size_t source);
  void BeginStream(size_t node, size_t source);
  void Persist(size_t node);
  void WriteImage(size_t node);
  void ReadAcks(size_t node);
  void Commit(size_t node);
  bool TakesWrites(size_t node) const;
  void Serve(size_t node);

  // ---- checks (shard_world_checks.cc) ----
  void Fail(std::string_view check, size_t node, std::string_view detail);
  void CheckWriter(size_t node);
  void CheckPosition(size_t node, std::string_view verb, const cluster::History& position);
  void CheckWinner(size_t node);
  void CheckReplacement(size_t node, size_t primary);
  void CheckErasure(size_t node, WriteId new_data, const TermHistory& new_terms);
  bool AwaitService();
  bool IsConverged() const;
  bool MustServe() const;
  bool Works(size_t node) const { return IsUp(node) && !IsDiskStalled(node); }
  bool IsInSet(size_t node) const;
  bool MayLead(size_t node) const;

  const ShardConfig config_;
  LogSink log_;
  Prng entropy_;
  std::vector<ModelNode> hosts_;
  cluster::ClusterShardId shard_;
  Instant tick_at_ = {};
  int64_t steps_left_ = 0;  // protocol steps until the next fault
  std::vector<FaultStep> played_;

  WriteTree tree_;
  WriteId committed_ = 0;
  WriteId acknowledged_ = 0;
  cluster::SyncSet agreed_set_;
  std::vector<WriteId> saved_aside_;
  std::optional<size_t> writer_;  // at the last tick
  std::optional<Violation> violation_;
};

}  // namespace norn::scenarios::exhaustive
