#pragma once
// The interface between a connection and the service that runs its commands, such as the
// Dispatcher. The connection reads, parses and sends. The service writes the replies.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "engine/base/check.h"
#include "engine/base/time.h"
#include "engine/exec/wait/wait_reasons.h"
#include "engine/session/reply.h"
#include "engine/session/session.h"

namespace norn {

namespace cluster {
struct Redirect;
}
class HeldReplies;

// CLIENT DURABILITY: whether the replies of a connection wait for the in-sync set.
enum class Durability : uint8_t { kDefault, kSync, kAsync };

// A blocked command for which CommandService::Run has returned. The command needs no fiber until it
// is due.
class SuspendedCommand : public BlockedCall {
 public:
  virtual WaitReason reason() const = 0;
  // Returns the latest time at which CommandService::Resume must be called. The sink gets
  // WakeSuspended when that time changes.
  virtual Instant DueAt() const = 0;
};

// The connection, as a service sees it while it runs the connection's commands.
class ReplySink {
 public:
  virtual ~ReplySink() = default;
  // Sends the replies so far, as far as the transport takes them. Returns false if the client has
  // left or has exceeded its limit. The service calls it when the replies have grown long. May
  // park.
  virtual bool Drain() = 0;
  // Tells whether the client is being closed, so that work for it may stop.
  virtual bool Gone() const { return false; }
  // Closes the client without a reply, because it has sent an HTTP request (IsHttp). Never parks.
  virtual void OnHttp() {}
  // Reports that the running command's reply sends the client to another node. Never parks.
  virtual void OnRedirect(const cluster::Redirect&) {}
  // Returns where to note what the next replies depend on; null: they do not wait for a commit.
  virtual HeldReplies* held_replies() { return nullptr; }
  virtual void SetDurability(Durability) {}
  // Offers the sink a command that was refused with `error` before it had any effect. If the sink
  // returns true, it handles the command itself: the service neither replies nor counts it, and
  // runs no further command. `again` has the arguments with which a blocked command would go on
  // waiting. Never parks.
  virtual bool TakesBack(std::string_view /*error*/, std::span<const std::string_view> /*again*/) {
    return false;
  }

  // Tells whether the command with these args may be suspended. The service then runs no command
  // behind it.
  virtual bool MaySuspend(const std::string_view* /*args*/) const { return false; }
  // Takes over a suspended command, which has not replied. The sink must pass it to Resume before
  // the client's next command, and before the connection ends.
  virtual void Suspend(const std::string_view* /*args*/,
                       std::unique_ptr<SuspendedCommand> /*command*/) {
    CHECK(false);
  }
  // Reports that the suspended command's DueAt has changed. Never parks.
  virtual void WakeSuspended() {}
};

// Tells whether the client has set a flag that lasts for its next command: CLIENT REPLY, ASKING or
// CLIENT CACHING.
inline bool HasFlagsForOneCommand(const Session& session) {
  return session.asking || (session.tracking != nullptr && session.tracking->caching) ||
         session.reply_mode != ReplyMode::kOn;
}

// Tells whether the command with these args may be suspended in `sink`. A service resets the flags
// for one command when it returns, but they must hold until the command ends.
inline bool CanSuspend(const std::string_view* args, const Session& session,
                       const ReplySink& sink) {
  return !HasFlagsForOneCommand(session) && sink.MaySuspend(args);
}

// A command as the parser returns it.
struct RawCommand {
  const std::string_view* words;
  uint32_t word_count;
  size_t request_bytes;
};

// A service belongs to one thread, and serves one client at a time. It may serve another client
// after each batch, so a client's state belongs in the client's session.
class CommandService {
 public:
  virtual ~CommandService() = default;

  // Runs `commands` in order, and replies in that order. Stops early when the session is to be
  // closed or the sink says so. Parks.
  virtual void Run(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
                   ReplySink& sink) = 0;
  // Waits for the end of a command that a service of this kind has suspended, and replies. Parks.
  virtual void Resume(SuspendedCommand& /*command*/, Session& /*session*/, ReplyWriter& /*reply*/,
                      ReplySink& /*sink*/) {
    CHECK(false);
  }

  // ---- for a thread that serves several clients together; nothing here parks ----
  // Tells whether the client's next commands are likely to run without parking.
  virtual bool SuitsBatches(const Session&) const { return true; }
  // Returns true if the client's next command may run in a shared wave (dispatcher.h), in place of
  // Run. LeaveSharedWave must then follow.
  virtual bool EnterSharedWave(Session&) { return false; }
  virtual void LeaveSharedWave(Session&, bool /*has_run*/) {}
};

}  // namespace norn
