#include "engine/exec/wait/wait.h"

#include <iterator>

#include "absl/cleanup/cleanup.h"
#include "engine/base/check.h"
#include "engine/session/client_registry.h"
#include "engine/session/watched_wait.h"

namespace norn {
namespace {

void ShowWait(const WaitRow& row, Session& session) {
  session.wait_reason = row.name;
  session.paused = (row.flags & kCountsAsPaused) != 0;
}

void ShowNoWait(Session& session) {
  session.wait_reason = nullptr;
  session.paused = false;
}

}  // namespace

bool Wait(WaitReason reason, Session& session, absl::FunctionRef<void()> park) {
  const WaitRow& row = reason.row();
  if (session.wait_reason != nullptr) {          // N1
    CHECK(row.on_leave == OnLeave::kUnnoticed);  // N2
    park();
    return true;
  }
  ShowWait(row, session);
  // The client outlives a read that throws std::bad_alloc, so the wait must end then too.
  const absl::Cleanup end_wait = [&session] { ShowNoWait(session); };
  if (row.on_leave == OnLeave::kUnnoticed || session.handle == nullptr) {
    park();
    return true;
  }
  if (row.on_leave == OnLeave::kEndsWait) return WaitWatched(session, park);
  session.handle->BeginWait();
  park();
  return session.handle->EndWait();
}

bool WaitInQueue(WaitReason reason, Session& session, WaitQueue& queue, Instant deadline) {
  // A client that has killed itself is closed after its reply, and still waits for that.
  const bool may_leave = reason.row().on_leave != OnLeave::kUnnoticed && !session.close_after_reply;
  return Wait(reason, session, [&] {
    may_leave ? queue.WaitUnless(session.close_after_reply, deadline) : queue.Wait(deadline);
  });
}

void BeginWaitWithoutFiber(WaitReason reason, Session& session) {
  CHECK((reason.row().flags & kMayGiveUpFiber) != 0);
  ShowWait(reason.row(), session);
}

void EndWaitWithoutFiber(Session& session) { ShowNoWait(session); }

WaitQueues::WaitQueues(env::Executor& executor) {
  while (queues_.size() < std::size(kWaitRows)) queues_.emplace_back(executor);
}

}  // namespace norn
