#pragma once
// A client that is blocked in WAIT or WAITAOF, with or without a fiber. Belongs to the client's executor; AckWaits wakes it.

#include <functional>
#include <optional>
#include <utility>

#include "engine/env/executor.h"
#include "engine/exec/run/suspended_ack_wait.h"
#include "net/replication/ack_waits.h"

namespace norn::net {

class AckWaitCall final : public SuspendedAckWait {
 public:
  // Unregisters the waiter and returns its counts. Runs on executor 0.
  using Leave = std::function<AckCounts(AckWaits::Waiter&)>;

  AckWaitCall(env::Executor& executor, Session& session, Leave leave)
      : executor_(executor), session_(session), leave_(std::move(leave)) {}

  AckWaits::Waiter& waiter() { return waiter_; }
  // Follows the waiter's registration. `sink` is null unless the command is suspended.
  void Begin(Instant deadline, ReplySink* sink);

  bool on_disk() const override { return waiter_.wanted.on_disk; }
  Instant DueAt() const override { return end_ ? Instant::Past() : deadline_; }
  void Unblock(End end) override;
  AckCounts Finish() override;

 private:
  env::Executor& executor_;
  Session& session_;
  const Leave leave_;
  AckWaits::Waiter waiter_;
  Instant deadline_ = Instant::Never();
  ReplySink* sink_ = nullptr;
  std::optional<env::FiberId> fiber_;
  std::optional<End> end_;
};

}  // namespace norn::net
