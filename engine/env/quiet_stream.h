#pragma once
// A stream that can be without a fiber: an idle connection needs no stack, and a busy one can change its executor. Not every stream can
// (those of a simulator of another release cannot), so this stands beside env::Stream, which stays as releases know it.

#include "engine/env/executor.h"
#include "engine/env/network.h"

namespace norn::env {

class QuietStream : public Stream {
 public:
  // Null: `stream` is none.
  static QuietStream* Of(Stream& stream) { return dynamic_cast<QuietStream*>(&stream); }

  // A parked Read of no bytes ends now with kDeadline, and `task` is posted to this executor, once, as soon as a Read would not park.
  // Until then no fiber may read, and the task must live, or longer than the stream. False, and nothing has changed: a Read would not
  // park now, or there is no such way. Never parks.
  virtual bool PostWhenReadable(Task* task) = 0;
  // Takes that task back. Returns false if there is none, or it is posted already. Never parks.
  virtual bool CancelPost() = 0;

  // Takes the stream from its executor; no byte is lost in either direction. Until Attach it may only be destroyed. Returns false if
  // that is not possible now, and the stream stays usable. Requires: no fiber is inside, and no task waits. Never parks.
  virtual bool Detach() = 0;
  // Gives a detached stream to the current executor. Never parks.
  virtual void Attach() = 0;

  // From now on, bytes that Write reports as moved have left the process. Otherwise a socket may queue short writes until the end of
  // its executor's round. Never parks.
  virtual void SetWriteThrough() {}
};

}  // namespace norn::env
