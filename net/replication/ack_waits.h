#pragma once
// Tracks the clients that are blocked in WAIT or WAITAOF, and wakes each when enough replicas and the local log have its writes.
//
// Runs on executor 0, where acknowledgements arrive. A client waits on its own executor (ack_wait_call.h).

#include <string_view>
#include <vector>

#include "engine/command/replication_control.h"
#include "engine/env/executor.h"
#include "engine/replication/primary.h"

namespace norn::net {

class AckWaits {
 public:
  struct Waiter {
    StreamOffset offset = 0;
    ReplicationControl::AckWait wanted;
    size_t executor = 0;
    BlockedCall* call = nullptr;  // woken there
    bool woken = false;           // of executor 0
  };

  AckWaits(env::Executor& executor, PrimaryStream& stream) : executor_(executor), stream_(stream) {}

  AckCounts Count(StreamOffset offset, bool on_disk, StreamOffset log_synced) const;
  // False: what is wanted is there already, or nothing may be waited for.
  bool Register(Waiter* waiter, StreamOffset log_synced);
  void Unregister(Waiter* waiter);
  bool empty() const { return waiters_.empty(); }
  // Something was acknowledged or synced.
  void Check(StreamOffset log_synced);
  // This node keeps no log any more: those that want it synced here end.
  void EndThoseForLog();
  // The node is no primary any more: they end with an error.
  void EndAll();

 private:
  bool Satisfied(const Waiter& waiter, StreamOffset log_synced) const;
  void Wake(Waiter& waiter, BlockedCall::End end);

  env::Executor& executor_;
  PrimaryStream& stream_;
  std::vector<Waiter*> waiters_;
};

}  // namespace norn::net
