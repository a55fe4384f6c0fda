#pragma once
// Wait: the one function that makes a client's command wait. The row of the reason (wait_reasons.h)
// says whether the client's connection is watched meanwhile, and what CLIENT LIST and INFO show.
//
//   N1  Waits may nest, as when a blocked command takes a lock. The client then shows the outermost
//       reason.
//   N2  Only the outermost wait may watch the connection.
//
// Everything here runs on the client's thread.

#include <deque>

#include "absl/functional/function_ref.h"
#include "engine/base/time.h"
#include "engine/env/executor.h"
#include "engine/exec/wait/wait_reasons.h"
#include "engine/fiber/wait_queue.h"
#include "engine/session/session.h"

namespace norn {

// Calls `park`, which parks the fiber until the wait is over. Returns false if the row watches the
// connection and the client has left; the command must not run then. A watched `park` is woken when
// the client leaves, and must return once session.close_after_reply is set.
bool Wait(WaitReason reason, Session& session, absl::FunctionRef<void()> park);

// Wait in `queue`: until the queue is woken, the deadline passes or, if the row says so, the client
// leaves. The caller then checks its condition again.
bool WaitInQueue(WaitReason reason, Session& session, WaitQueue& queue,
                 Instant deadline = Instant::Never());

// The two halves of Wait, for a connection that gives up its fiber in between. Requires
// kMayGiveUpFiber.
void BeginWaitWithoutFiber(WaitReason reason, Session& session);
void EndWaitWithoutFiber(Session& session);

// One thread's queue of waiting fibers for each reason. It serves the waits whose end is an event
// on that thread.
class WaitQueues {
 public:
  explicit WaitQueues(env::Executor& executor);

  // WaitInQueue in the reason's queue.
  bool Wait(WaitReason reason, Session& session, Instant deadline = Instant::Never()) {
    return WaitInQueue(reason, session, Of(reason), deadline);
  }
  // Wakes the fibers of this thread that wait for the reason now. Never parks.
  void WakeAll(WaitReason reason) { Of(reason).WakeAll(); }
  // Returns the queue, for a fiber that serves no client or that has another way to end its wait.
  WaitQueue& Of(WaitReason reason) { return queues_[reason.queue()]; }

 private:
  std::deque<WaitQueue> queues_;  // by row
};

}  // namespace norn
