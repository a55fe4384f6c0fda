#pragma once
// Logs the stream positions from which an operator, or `norn-sim explain`, can tell whether a failover lost acknowledged writes: where
// each term begins, which writes replicas lack, where a demoted primary's writes end, and what a full sync discards.
//
// Executor 0. Never parks, and changes nothing.

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "net/cluster/cluster_context.h"

namespace norn::net {

class LossLog {
 public:
  explicit LossLog(const ClusterContext& context) : context_(context) {}

  // Call just before the term is appended to the history.
  void OnTermBegins(const cluster::ShardRecovery::Term& term);
  // Call just before a full sync replaces the data with that of the history `theirs`. Returns true if that lacks writes of this node.
  bool OnFullSync(const TermHistory& theirs);
  // Ten times a second.
  void Tick(Instant now);
  // How often a replica has begun to lack writes whose acknowledgement is overdue.
  uint64_t lags() const { return lags_; }

 private:
  // The end of the last write that this node had acknowledged by that time.
  struct Write {
    Instant at = {};
    uint64_t term = 0;
    StreamOffset end = 0;
  };

  const PrimaryStream& stream() const { return context_.replication.stream(); }
  void NoteWrites(Instant now);
  bool IsChangingRoles(Instant now) const;
  void LogReplicas(Instant now);
  void LogDemotion();

  const ClusterContext& context_;
  std::string shard_;         // that this node leads, shortened; empty: none
  uint64_t streams_ = 0;      // Replication::streams_followed while it leads
  StreamOffset scanned_ = 0;  // the stream was searched for writes up to here
  std::deque<Write> writes_;  // the recent ones and one more, oldest first
  size_t lacking_ = 0;        // replicas, at the last tick
  uint64_t lags_ = 0;
  Instant term_began_at_ = {};
  size_t logged_lacking_ = 0;     // replicas
  Instant logged_at_ = {};        // that count
  std::optional<Instant> heard_;  // of a replica: the last byte of its primary's stream
};

}  // namespace norn::net
