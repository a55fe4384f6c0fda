#pragma once
// One Lua state and the runs within it. Each run has a Lua thread and a C stack of its own, so that one may be parked while another
// goes on; what they share (KEYS and ARGV are globals) changes hands in Vm::Enter.

#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/byte_buffer.h"
#include "engine/base/prng.h"
#include "engine/fiber/side_stack.h"
#include "engine/script/host.h"
#include "engine/script/interpreter.h"
#include "engine/script/library.h"
#include "engine/script/lua.h"
#include "engine/script/memory.h"
#include "engine/session/reply.h"

namespace norn::script {

// What FUNCTION LOAD has registered so far.
struct Registered {
  LibraryFunction function;
  int reference = LUA_NOREF;  // of the Lua function, in the registry
};

class Debugger;

struct Run {
  lua_State* lua = nullptr;
  SideStack stack;
  ScriptHost* host = nullptr;
  Resp resp = Resp::k2;
  bool ended_by_force = false;  // killed, or the host threw
  std::exception_ptr thrown;
  std::vector<Registered>* registered = nullptr;  // while a library loads
  Debugger* debugger = nullptr;                   // null: nobody debugs it
  std::optional<uint64_t> random;                 // the state of math.random, once it was used

  RequestBudget* budget = nullptr;  // the host's
  size_t heap_bytes = 0;            // by which it has grown Lua's heap; taken from the budget
  size_t packed_bytes = 0;          // the same for `packed`
  bool refused = false;             // the budget has refused something

  // The words of redis.call, and the digits of those that are numbers. Here because an error of Lua skips destructors.
  std::span<const std::string_view> args;
  std::vector<std::string_view> arg_room;
  std::vector<char> digits;
  ByteBuffer packed;  // what cjson and cmsgpack write

  // KEYS and ARGV while another run has the globals.
  int kept_keys = LUA_NOREF;
  int kept_args = LUA_NOREF;

  Run();
};

class Vm {
 public:
  enum class Kind : uint8_t { kEval, kFunctions };

  // Throws std::bad_alloc.
  Vm(Kind kind, const InterpreterOptions& options);
  // Requires: no run under way.
  ~Vm();
  Vm(const Vm&) = delete;
  Vm& operator=(const Vm&) = delete;

  static Vm& Of(lua_State* lua);

  Kind kind() const { return kind_; }
  bool insecure_api() const { return insecure_api_; }
  size_t bytes() const { return memory_.bytes(); }
  size_t bytes_left() const { return memory_.bytes_left(); }
  // Whether most of its memory is unused, and comes back only if the state is closed.
  bool IsBloated(size_t kept_bytes_max) const;
  // Collects if large blocks may have become much garbage. May raise an error.
  void CollectLargeGarbage(lua_State* lua);

  // Calls body(lua, run, argument) in a run of its own: on its C stack and Lua thread, with the names of values.h as upvalues. False: an
  // error of Lua left it, such as the end of the memory; its text is in `*error`. Throws what `body` or the host threw. Parks as the
  // host does.
  using Body = void (*)(lua_State* lua, Run& run, void* argument);
  bool Do(ScriptHost* host, Body body, void* argument, std::string* error);

  // The run whose Lua code is executing; null: none, as when the state closes.
  Run* current() const { return current_; }

  // Makes `run` the current one, with the globals as it left them. `lua` is one of its threads. May raise an error.
  void Enter(lua_State* lua, Run& run);

  void PushErrorHandler(lua_State* lua) const {
    lua_rawgeti(lua, LUA_REGISTRYINDEX, error_handler_);
  }

  // As globals. Requires: kEval.
  void SetKeysAndArgs(lua_State* lua, const ScriptInput& input);

  // The state of math.random for a run that uses it the first time.
  uint64_t DrawRandomState();

  // Drops a reference to the registry.
  void Drop(int reference) { luaL_unref(lua_, LUA_REGISTRYINDEX, reference); }

 private:
  // KEYS or ARGV. Making and collecting two tables a run would be a tenth of what a short script costs, so that of the last run serves
  // again where its script left it alone: nothing of a script outlives it that could still see it.
  struct GlobalWords {
    int name = LUA_NOREF;     // the references of its name
    int table = LUA_NOREF;    // and of the table that is there now
    size_t count = SIZE_MAX;  // words in it; SIZE_MAX: not known
  };

  void* Reallocate(void* block, size_t old_bytes, size_t new_bytes);
  bool HasLargeGarbage() const;
  static int Open(lua_State* lua);
  static int OpenRun(lua_State* lua);
  std::unique_ptr<Run> TakeRun();
  void OpenGlobals(lua_State* lua);
  // Lua 5.1 fails at the limit without looking for garbage; so what earlier scripts left must go before.
  void Collect();
  void KeepGlobals(lua_State* lua, Run& run);
  void SetGlobal(lua_State* lua, GlobalWords& global, std::span<const std::string_view> words);
  // Pops the table.
  void PutGlobal(lua_State* lua, GlobalWords& global);
  void PushGlobals(lua_State* lua) const { lua_rawgeti(lua, LUA_REGISTRYINDEX, globals_); }

  const Kind kind_;
  const bool insecure_api_;
  Memory memory_;
  Prng random_;
  size_t collect_at_;
  lua_State* lua_ = nullptr;
  Run* current_ = nullptr;
  Run* payer_ = nullptr;    // whose budget pays for the heap; null: none
  size_t large_bytes_ = 0;  // allocated in large blocks since the last full collection
  GlobalWords keys_;        // kEval
  GlobalWords args_;
  std::vector<std::unique_ptr<Run>> idle_;
  size_t under_way_ = 0;

  // Registry references.
  int globals_ = LUA_NOREF;          // what scripts see as _G
  int library_globals_ = LUA_NOREF;  // kFunctions: what running functions find behind that
  int loading_globals_ = LUA_NOREF;  // kFunctions: what a loading library finds there
  int task_ = LUA_NOREF;             // the function that each run begins with
  int error_handler_ = LUA_NOREF;
  bool is_loading_ = false;  // loading_globals_ are in place
};

// The elements 1 to words.size() of the table on top of the stack.
void SetWords(lua_State* lua, std::span<const std::string_view> words);

// Raises an error where `more` bytes behind run.packed would not fit into the memory of the state. Modules ask for each string and each
// table: one that lies in many places is written as often.
void CheckRoom(lua_State* lua, const ByteBuffer& packed, size_t more);

// Raises an error if the budget of the current run refuses so many bytes.
void TakeRoom(lua_State* lua, size_t bytes);

// Calls `ask` for the host of `run`, which may park. Does not return where that ended the script: then it raises an error in `lua`.
template <typename Ask>
void AskHost(lua_State* lua, Run& run, Ask ask);

// What the client of a run that ended by force reads.
const char* TextOfEnd(lua_State* lua, const Run& run);

// Raises the error that ends a run by force, and sees to it that no pcall of the script outlives it.
[[noreturn]] void EndByForce(lua_State* lua, Run& run);

// The hook of every thread.
void Interrupt(lua_State* lua, lua_Debug* where);

template <typename Ask>
void AskHost(lua_State* lua, Run& run, Ask ask) {
  try {
    ask();
  } catch (...) {
    run.thrown = std::current_exception();
    run.ended_by_force = true;
  }
  Vm& vm = Vm::Of(lua);
  if (vm.current() != &run) vm.Enter(lua, run);
  if (run.ended_by_force) EndByForce(lua, run);
}

}  // namespace norn::script
