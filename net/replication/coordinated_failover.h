#pragma once
// The state and the decisions of the FAILOVER command, which exchanges two nodes' roles without losing a write:
//
//   writes are paused -> a replica has acknowledged everything -> this node follows it, asking it in its PSYNC to take over
//
// The caller pauses the writes and changes the role. No I/O.

#include <cstdint>
#include <string_view>

#include "engine/base/time.h"
#include "engine/command/replication_control.h"
#include "engine/replication/replica_table.h"

namespace norn::net {

class CoordinatedFailover {
 public:
  explicit CoordinatedFailover(ReplicaTable& replicas) : replicas_(replicas) {}

  // Begins to wait for a replica. Returns the error reply, or nothing. Requires: !active().
  std::string_view Begin(const FailoverRequest& request, Instant now);
  // Tells whether the timeout has passed without FORCE.
  bool HasExpired(Instant now) const { return now >= deadline_ && !request_.force; }

  struct Decision {
    enum class Kind : uint8_t { kWait, kAbort, kFollow };
    Kind kind = Kind::kWait;
    std::string_view why;  // for the log
  };
  // Looks for a target that has the stream up to `end`, which includes every write. After kFollow the failover is in_progress(), and
  // request() names the target. Requires: waits_for_sync(), and !HasExpired(now).
  Decision Step(StreamOffset end, Instant now);
  // Notes that this node is becoming the primary again. The failover stays active() until End(). Requires: in_progress().
  void Revert();
  void End() { state_ = State::kNone; }

  bool active() const { return state_ != State::kNone; }
  bool waits_for_sync() const { return state_ == State::kWaitForSync; }
  bool in_progress() const { return state_ == State::kInProgress; }
  bool reverts() const { return state_ == State::kReverting; }
  const FailoverRequest& request() const { return request_; }
  // For master_failover_state of INFO.
  std::string_view StateName() const;

 private:
  enum class State : uint8_t { kNone, kWaitForSync, kInProgress, kReverting };

  const Replica* FindSyncedTarget(StreamOffset end) const;

  ReplicaTable& replicas_;
  State state_ = State::kNone;
  FailoverRequest request_;
  Instant deadline_ = Instant::Never();
};

}  // namespace norn::net
