#pragma once
// Wave: runs commands that need one partition each and do not change their session. They are
// consecutive commands of one pipeline, or one command each of several clients. The wave takes the
// locks of several commands at a time, prefetches their keys together, and runs the commands in
// order. It never parks for a lock.

#include <span>
#include "engine/exec/run/copy_reader.h"
#include "engine/exec/run/wave_locks.h"

namespace norn {

// Tells whether the replies should be sent before more are made, or have exceeded the client's
// limit.
inline bool IsMuch(const ByteBuffer& replies) {
  constexpr size_t kReplyBytesAtOnce = size_t{256} * 1024;
  return replies.whole_bytes() >= kReplyBytesAtOnce || replies.exceeded();
}

class Wave {
 public:
  // Enough commands to overlap the cache misses of their keys, and few enough to keep the lines in
  // L1.
  static constexpr size_t kCommandsMax = 64;

  // What the first command that has not run needs. Unless that is kNothing, the session has counted
  // the command.
  enum class Need : uint8_t {
    kNothing,  // there is no such command, or the gate must check it again
    kWait,     // a wait for its lock, a held value, tier-dir or the lease
    kRerun,    // a second run, alone: its reply is long, or it needs more partitions
  };
  struct End {
    size_t ran = 0;
    Need next = Need::kNothing;
  };

  struct Sender {
    Session& session;
    ReplyWriter& reply;
  };

  // `locks` are those that `runner` was made with.
  Wave(ExecutorState& state, Runner& runner, CopyReader& copies, WaveLocks& locks)
      : state_(state), runner_(runner), copies_(copies), locks_(locks) {}

  // Runs as many commands as it can in one turn. Parks only if a command yields, and then stops after that
  // command. Holds no lock when it returns.
  // Requires one sender for all commands, or one for each.
  End Run(std::span<CommandRef> commands, std::span<const Sender> senders);

 private:
  // Returns how many of `commands` now have their lock or a hot copy. Returns 0 if another fiber
  // holds the first command's lock.
  size_t TakeLocks(std::span<CommandRef> commands, bool uses_copies);
  Need RunOne(const CommandRef& command, Session& session, ReplyWriter& reply);
  // Returns false, without a reply, if the command needs its lock after all.
  bool ServeFromCopy(const CommandRef& command, Session& session, ReplyWriter& reply);

  ExecutorState& state_;
  Runner& runner_;
  CopyReader& copies_;
  WaveLocks& locks_;
};

}  // namespace norn
