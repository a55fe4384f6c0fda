#pragma once
// How a query shares its thread. It gives way every few microseconds, so that short commands hardly wait. If those keep the thread
// busy, it then runs about as long as they did, but never for more than Pace::kStepsPerPause steps.

#include "engine/command/command.h"
#include "engine/families/search_control.h"
#include "engine/search/base/pace.h"

namespace norn::search {

// Tells whether the client of a command has been killed or has left since the watch began. Never says so within a script, which must
// not end half way.
class ClientWatch {
 public:
  ClientWatch(Session& session, Instant now);

  // Runs on the command's fiber; may park.
  bool HasGone(Instant now);

 private:
  Session* session_;  // null: is not watched
  Instant look_at_;
};

inline absl::Status ClientHasGone() { return absl::CancelledError("The client has gone"); }

// Returns a pace that stops at the deadline, and when the client has gone. `c` outlives it.
Pace PaceOfQuery(CommandContext& c, Instant deadline, HeldTokens held);

}  // namespace norn::search
