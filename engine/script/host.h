#pragma once
// What a running script may ask of the server: redis.call and the few functions that act on its run. The only way out of a script.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/request_budget.h"
#include "engine/base/time.h"
#include "engine/session/reply.h"

namespace norn {

enum class ScriptLogLevel : uint8_t { kDebug, kVerbose, kNotice, kWarning };

// The client of a script that runs in the debugger.
class DebugConsole {
 public:
  virtual ~DebugConsole() = default;
  // Shows `lines` and waits for the client's next words; none: it has gone. Parks.
  virtual std::vector<std::string> Ask(const std::vector<std::string>& lines) = 0;
  // Shows `lines` with the end of the session.
  virtual void End(std::vector<std::string> lines) = 0;
};

// One run's view of the server. Everything is called on the fiber of Interpreter::Run, and may park it: other scripts of the same
// interpreter may run meanwhile. What a call throws (FiberKilled, TooManyBytes) ends the script and leaves Run again.
class ScriptHost {
 public:
  virtual ~ScriptHost() = default;

  // redis.call and redis.pcall: runs the command `args` (args[0] is its name; never empty) and returns its whole reply, as a
  // ReplyWriter of protocol `resp` writes it: one value, an error too ("-ERR Unknown command called from script\r\n"). redis.call
  // raises errors, redis.pcall returns them. The bytes, and a zero behind them, stay as they are until the next Call of this host;
  // `args` live until the return.
  virtual std::string_view Call(std::span<const std::string_view> args, Resp resp) = 0;

  // redis.acl_check_cmd: may this user run the command? nullopt: there is no such command.
  virtual std::optional<bool> MayCall(std::span<const std::string_view> args) = 0;

  // redis.log. The host drops what is below its own level.
  virtual void Log(ScriptLogLevel level, std::string_view text) = 0;

  // redis.set_repl: whether the writes that follow go to the append-only file and to the replicas. Both do at the start of a run.
  virtual void SetPropagation(bool to_aof, bool to_replicas) = 0;

  // os.clock: the processor time that the node has used, or what stands for it in a simulated one. Only differences matter.
  virtual Duration ProcessorTime() = 0;

  // Called every kInstructionsPerInterrupt instructions of Lua: the place to yield, to declare the script busy, to look at a clock.
  // kKill ends the script with an error that it cannot catch.
  enum class Verdict : uint8_t { kContinue, kKill };
  virtual Verdict Interrupt() = 0;

  // Whether Interrupt should be called before the next instruction: a command took as long as many of them.
  virtual bool IsOverdue() { return false; }

  // Pays for what the run adds to Lua's heap, and for its reply. Never parks. Null: only the limit of the interpreter holds.
  virtual RequestBudget* budget() { return nullptr; }

  // Returns how much unused memory the interpreter may keep after the run.
  virtual size_t KeptBytesMax() { return SIZE_MAX; }

  // Null: nobody debugs it.
  virtual DebugConsole* console() { return nullptr; }
};

inline constexpr int kInstructionsPerInterrupt = 100'000;

}  // namespace norn
