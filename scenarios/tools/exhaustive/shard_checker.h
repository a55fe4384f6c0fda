#pragma once
// ShardChecker: checks the events of a ShardModel, and keeps the first violation. It changes nothing in the model.
//
// It goes by the write tree and the faults, and never asks ShardRecovery why it waits. Voter tables and in-sync sets are read from the
// members. scenarios/tools/explore/exhaustive.md states each check.

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/exhaustive/model_node.h"

namespace norn::scenarios::exhaustive {

struct Violation {
  std::string_view check;
  std::string detail;
};

class ShardChecker {
 public:
  using NodeLog = std::function<void(size_t node, std::string_view line)>;

  // Keeps the references. `log` gets the violation.
  ShardChecker(const ShardConfig& config, const MemberBus& bus, const ModelNodes& hosts,
               const WriteTree& tree, NodeLog log);

  void Fail(std::string_view check, size_t node, std::string_view detail);
  const std::optional<Violation>& violation() const { return violation_; }

  // ---- safety: call each before the event takes effect ----
  void OnTick() { writer_.reset(); }
  void OnSetAgreed(const cluster::SyncSet& set);
  void OnFault(Fault fault, size_t node);
  void OnAcknowledged(WriteId write);
  void OnSavedAside(WriteId data) { saved_aside_.push_back(data); }
  void CheckCommit(size_t node, WriteId write);
  void CheckWriter(size_t node);
  void CheckPosition(size_t node, std::string_view verb, const cluster::History& position);
  void CheckWinner(size_t node);
  void CheckReplacement(size_t node, size_t primary);
  void CheckErasure(size_t node, WriteId new_data, const TermHistory& new_terms);

  // ---- liveness ----
  // Checks the outage that a single fault has caused.
  void AfterTick();
  // Whether a primary acknowledges writes, and all replicas that can follow it do.
  bool IsConverged() const;
  // Whether a quorum and an eligible member work, so that the shard may not stay down.
  bool MustServe() const;
  // Reports that the shard has not converged in time.
  void FailRecovery();

  std::optional<size_t> writer() const { return writer_; }  // at the last tick
  WriteId committed() const { return committed_; }
  WriteId acknowledged() const { return acknowledged_; }

 private:
  const ModelProcess& process(size_t node) const { return *hosts_[node].process; }
  // A node in a crash loop counts as down.
  bool IsUp(size_t node) const { return bus_.IsUp(node) && !hosts_[node].lost; }
  bool Works(size_t node) const { return IsUp(node) && !bus_.IsDiskStalled(node); }
  bool IsEmpty(size_t node) const { return process(node).Position().shard != hosts_.shard(); }
  bool IsHealthy() const;
  bool HasCopyInStep(size_t leaving) const;
  Duration OutageMax(Fault fault, size_t node) const;
  bool HasLeftoverSnapshot(size_t node) const;
  bool IsCacheWithoutData() const;
  bool IsInSet(size_t node) const;
  bool IsSetPresent() const;
  WriteId CommittedAndKept(size_t winner) const;
  bool MayLead(size_t node) const;

  const ShardConfig& config_;
  const MemberBus& bus_;
  const ModelNodes& hosts_;
  const WriteTree& tree_;
  const NodeLog log_;

  WriteId committed_ = 0;
  WriteId acknowledged_ = 0;
  Instant outage_began_ = {};  // at the last acknowledgement or fault
  std::optional<Instant> healthy_since_;
  std::optional<Duration> outage_max_;  // while the last fault is the only one on a healthy shard
  bool only_planned_ = false;           // all faults since the shard was healthy were planned
  cluster::SyncSet agreed_set_;
  std::vector<WriteId> saved_aside_;
  std::optional<size_t> writer_;
  std::optional<Violation> violation_;
};

}  // namespace norn::scenarios::exhaustive
