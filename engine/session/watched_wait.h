#pragma once
// Watches a client's connection while its command is parked, so that the command does not run for a client that has left.
// Commands wait through engine/exec/wait/wait.h, which calls this.

#include "engine/session/client_registry.h"
#include "engine/session/session.h"

namespace norn {

// Calls `wait`, which may park, unless the client has left already. If the client leaves meanwhile, its blocked call ends, its fiber is
// woken and close_after_reply is set; `wait` should then return. Returns false if the client has left. Runs on the client's thread.
template <typename Wait>
bool WaitWatched(Session& session, Wait wait) {
  if (session.handle == nullptr) {
    wait();
    return true;
  }
  if (session.handle->BeginWait()) wait();
  return session.handle->EndWait();
}

}  // namespace norn
