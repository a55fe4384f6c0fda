#pragma once
// Waits of a client's command during which its connection is watched, so that a client that has left takes nothing.
//
// The client's executor. They park, and return false if the client has left.

#include "engine/base/time.h"
#include "engine/fiber/wait_queue.h"
#include "engine/session/client_registry.h"
#include "engine/session/session.h"

namespace norn {

// When the client leaves, its blocked call ends, its fiber is woken and close_after_reply is set; `wait` should then return.
template <typename Wait>
bool WaitWatched(Session& session, Wait wait) {
  if (session.handle == nullptr) {
    wait();
    return true;
  }
  if (session.handle->BeginWait()) wait();
  return session.handle->EndWait();
}

inline bool WaitWatched(Session& session, WaitQueue& queue, Instant deadline) {
  const bool closes =
      session.close_after_reply;  // a client may have killed itself, and waits for its reply
  return WaitWatched(session, [&] {
    closes ? queue.Wait(deadline) : queue.WaitUnless(session.close_after_reply, deadline);
  });
}

}  // namespace norn
