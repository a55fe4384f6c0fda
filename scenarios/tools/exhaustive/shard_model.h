#pragma once
// ShardModel: the nodes of one shard, with a client that writes five times a second.
//
// The decisions are the server's: Member with ShardRecovery, ShardWiring, RoleState, the rules of a start, PrimaryStream, TermHistory
// and CommitRule. The model supplies processes, the data with its clients, the files with the data id, and the replication link, in
// ticks of 50 ms. So confirm a finding in the full simulator or on a server. scenarios/tools/explore/exhaustive.md lists the faults
// and the checks.
//
// Each part of shard_model.cc names the code of the server that it models.

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/exhaustive/fault_sequence.h"
#include "scenarios/tools/exhaustive/model_node.h"
#include "scenarios/tools/exhaustive/shard_checker.h"
#include "scenarios/tools/exhaustive/write_tree.h"
#include "scenarios/tools/failover/member_bus.h"

namespace norn::scenarios::exhaustive {

class ShardModel final : private MemberBus {
 public:
  using LogSink = std::function<void(const std::string&)>;

  // Forms the shard. `log` gets the lines of the members and the model from then on.
  ShardModel(const ShardConfig& config, LogSink log);

  // Time stops at the first violation.
  void Advance(Duration span);
  bool CanHappen(Fault fault, size_t node) const;
  // Both require CanHappen.
  void Inject(Fault fault, size_t node);
  void InjectAndWait(const FaultStep& step);
  void Log(size_t node, std::string_view line) const;

  using MemberBus::IsDiskStalled;
  using MemberBus::now;
  using MemberBus::size;
  const ShardConfig& config() const { return config_; }
  const ModelNode& host(size_t node) const { return hosts_[node]; }
  const WriteTree& tree() const { return tree_; }
  ShardChecker& checker() { return checker_; }
  const ShardChecker& checker() const { return checker_; }

 private:
  using Phase = ModelProcess::Phase;
  class Wiring;

  ModelProcess& process(size_t node) { return *hosts_[node].process; }
  const ModelProcess& process(size_t node) const { return *hosts_[node].process; }
  // As Persistence::has_files.
  bool HasFiles(size_t node) const { return config_.keeps_files() || hosts_[node].has_files; }
  bool IsDue(Duration period) const { return now().ns % period.ns == 0; }

  // ---- time and processes ----
  void Tick();
  void CountProtocolStep(size_t node, std::string_view what);
  void OnDurableSave(size_t node) override;
  void StartProcess(size_t node, Duration load_time);
  void BeginCrashLoop(size_t node, Duration load, Duration pause);
  void AdvanceCrashLoop(size_t node);
  void AdvancePhase(size_t node);
  void Load(size_t node);
  void JoinBus(size_t node);
  void BeginRunning(size_t node);
  void Exit(size_t node);
  void EndProcess(size_t node, bool loses_power);

  // ---- roles, replication and files ----
  cluster::DataFacts DataOf(size_t node) override;
  void Apply(size_t node, const cluster::MemberAction& action) override;
  void BeforeActions(size_t node) override;
  void BeforeNewLink(size_t node) override;
  std::vector<cluster::SyncAck> AcksAt(size_t node) const;
  cluster::DataFacts StorageFacts(size_t node) const;
  void BeforeTerm(size_t node, const cluster::ShardRecovery::Term& term);
  bool AreWritesHeld(size_t node) const;
  void Follow(size_t node, const cluster::member_action::Follow& follow);
  void Promote(size_t node);
  void DropFeeds(size_t node);
  void CloseLink(size_t node);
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

  const ShardConfig config_;
  LogSink log_;
  Prng entropy_;
  ModelNodes hosts_;
  WriteTree tree_;
  ShardChecker checker_;
  Instant tick_at_ = {};
  int64_t steps_left_ = 0;  // protocol steps until the next fault
};

}  // namespace norn::scenarios::exhaustive
