#pragma once
// Between a connection and whatever runs its commands. The connection reads, parses and sends; a service writes the replies.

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

// A blocked command whose service has returned. It needs no fiber until it is due.
class SuspendedCommand : public BlockedCall {
 public:
  virtual WaitReason reason() const = 0;
  // Returns when CommandService::Resume must be called at the latest. The sink is told when that changes.
  virtual Instant DueAt() const = 0;
};

// What a service asks of the connection while it runs.
class ReplySink {
 public:
  virtual ~ReplySink() = default;
  // Called when much is written, or too much (ByteBuffer::exceeded). Sends what it can; false: the client must be closed (over its
  // limit or gone). May park.
  virtual bool Drain() = 0;
  // The client is gone: what is made for it only is not worth going on with.
  virtual bool Gone() const { return false; }
  // The client says what only a browser says (IsHttp): it is to be closed now, without a reply. Never parks.
  virtual void OnHttp() {}
  // The reply to the command that runs sends the client to another node. Never parks.
  virtual void OnRedirect(const cluster::Redirect&) {}
  // Returns where to note what the next replies depend on; null: they do not wait for a commit.
  virtual HeldReplies* held_replies() { return nullptr; }
  virtual void SetDurability(Durability) {}
  // A command is refused with `error` before it had any effect. True: the sink sees to it, so nothing is replied or counted, and no
  // further command runs. `again`: the args by which a blocked command would go on waiting. Never parks.
  virtual bool TakesBack(std::string_view /*error*/, std::span<const std::string_view> /*again*/) {
    return false;
  }

  // Returns true if the command with these args may be suspended. The service then runs none behind it.
  virtual bool MaySuspend(const std::string_view* /*args*/) const { return false; }
  // Takes that command, which has not replied. The sink must pass it to Resume before the client's next command or its end.
  virtual void Suspend(const std::string_view* /*args*/,
                       std::unique_ptr<SuspendedCommand> /*command*/) {
    CHECK(false);
  }
  // Its DueAt has changed. Never parks.
  virtual void WakeSuspended() {}
};

// Tells whether the client has set a flag that lasts for its next command: CLIENT REPLY, ASKING or CLIENT CACHING.
inline bool HasFlagsForOneCommand(const Session& session) {
  return session.asking || (session.tracking != nullptr && session.tracking->caching) ||
         session.reply_mode != ReplyMode::kOn;
}

// Tells whether the command with these args may be suspended in `sink`. A service resets the flags for one command when it returns, but
// they must hold until the command ends.
inline bool CanSuspend(const std::string_view* args, const Session& session,
                       const ReplySink& sink) {
  return !HasFlagsForOneCommand(session) && sink.MaySuspend(args);
}

// A command as parsed.
struct RawCommand {
  const std::string_view* words;
  uint32_t word_count;
  size_t request_bytes;
};

// Belongs to one executor, and serves one client at a time. It may serve another client after each batch, so a client's state
// belongs in its session.
class CommandService {
 public:
  virtual ~CommandService() = default;

  // Runs `commands` in order, and replies in that order. Stops early when the session is to be closed or the sink says so. Parks.
  virtual void Run(std::span<const RawCommand> commands, Session& session, ReplyWriter& reply,
                   ReplySink& sink) = 0;
  // Waits for the end of a command that a service of this kind has suspended, and replies. Parks.
  virtual void Resume(SuspendedCommand& /*command*/, Session& /*session*/, ReplyWriter& /*reply*/,
                      ReplySink& /*sink*/) {
    CHECK(false);
  }
};

}  // namespace norn
