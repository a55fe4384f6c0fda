#include "engine/exec/wait/wait.h"

#include <iterator>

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
  bool stays = true;
  if (row.on_leave == OnLeave::kUnnoticed || session.handle == nullptr) {
    park();
  } else if (row.on_leave == OnLeave::kEndsWait) {
    stays = WaitWatched(session, park);
  } else {
    session.handle->BeginWait();
    park();
    stays = session.handle->EndWait();
  }
  ShowNoWait(session);
  return stays;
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
