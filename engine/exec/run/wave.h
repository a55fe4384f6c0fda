#pragma once
// A run of a pipeline's commands whose keys each live in one shard, and which leave the session alone. It takes the tokens of several
// commands at a time, prefetches their keys together, and runs them in order. It never parks for a token.

#include <span>
#include "engine/exec/run/copy_reader.h"
#include "engine/exec/run/wave_locks.h"

namespace norn {

// Tells whether the replies should be sent before more are made, or are too many for their client.
inline bool IsMuch(const ByteBuffer& replies) {
  constexpr size_t kReplyBytesAtOnce = size_t{256} * 1024;
  return replies.whole_bytes() >= kReplyBytesAtOnce || replies.exceeded();
}

class Wave {
 public:
  // Enough to hide the cache misses of their keys behind each other, few enough to keep the lines in L1.
  static constexpr size_t kCommandsMax = 64;

  // What the command behind those that have run needs. Unless that is kNothing, the session has counted it.
  enum class Need : uint8_t {
    kNothing,  // there is none, or the gates must be asked again
    kWait,     // for its token, or for a value that is being copied
    kRerun,    // by itself: it has begun, and its reply is long or it needs more shards
  };
  struct End {
    size_t ran = 0;
    Need next = Need::kNothing;
  };

  // `locks` are those that `runner` was made with.
  Wave(ExecutorState& state, Runner& runner, CopyReader& copies, WaveLocks& locks)
      : state_(state), runner_(runner), copies_(copies), locks_(locks) {}

  // Holds no token when it returns. Parks only where a command gives way, and then ends.
  End Run(std::span<CommandRef> commands, Session& session, ReplyWriter& reply);

 private:
  // Returns how many of `commands` have their tokens or a copy now. 0: another fiber holds the first one's token.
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
