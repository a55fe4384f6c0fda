#include "engine/script/vm.h"

#include <algorithm>
#include <new>
#include <utility>

#include "engine/base/check.h"
#include "engine/script/call.h"
#include "engine/script/globals.h"
#include "engine/script/values.h"

namespace norn::script {
namespace {

// Lua nests at most 200 C calls, and the hungriest, string.gsub with a function, keeps a buffer of 8 KiB in each. The last of them may
// be a pattern or a nested value of the greatest allowed depth (globals.cc; Lua's own stack ends at 8000 values).
// Address space, of which little is touched; frames of a sanitizer are several times as large.
constexpr size_t kStackBytes = size_t{16} << 20;

// Lua's collector does a fixed amount of work for each allocation, however large, and none when an allocation fails. So a script that
// reads long values one after the other would be refused for its garbage, unless that is collected in time.
constexpr size_t kLargeBlockBytes = 16 << 10;
constexpr size_t kGarbageBytesMin = size_t{2} << 20;
constexpr size_t kBloatBytesMin = size_t{8} << 20;

struct Task {
  Vm::Body body;
  void* argument;
  Run* run;
};

int RunTask(lua_State* lua) {
  const Task& task = *static_cast<const Task*>(lua_touserdata(lua, 1));
  lua_settop(lua, 0);
  Vm::Of(lua).Enter(lua, *task.run);
  try {
    task.body(lua, *task.run, task.argument);
  } catch (...) {
    task.run->thrown = std::current_exception();
  }
  return 0;
}

int Panic(lua_State* lua) {
  CHECK_MSG(false, "Lua: " + std::string(ToView(lua, -1)));
  return 0;
}

}  // namespace

Run::Run() : stack(kStackBytes) {}

Vm::Vm(Kind kind, const InterpreterOptions& options)
    : kind_(kind),
      insecure_api_(options.insecure_api),
      memory_(options.memory_bytes_max),
      random_(options.random_seed),
      collect_at_(options.memory_bytes_max / 2) {
  const auto reallocate = [](void* vm, void* block, size_t old_bytes, size_t new_bytes) {
    return static_cast<Vm*>(vm)->Reallocate(block, old_bytes, new_bytes);
  };
  lua_ = lua_newstate(reallocate, this);
  if (lua_ == nullptr) throw std::bad_alloc();
  lua_atpanic(lua_, Panic);
  if (lua_cpcall(lua_, Open, nullptr) != 0) {
    lua_close(lua_);
    throw std::bad_alloc();
  }
}

Vm::~Vm() {
  CHECK(under_way_ == 0);
  lua_close(lua_);
}

void* Vm::Reallocate(void* block, size_t old_bytes, size_t new_bytes) {
  if (payer_ == nullptr) return memory_.Reallocate(block, old_bytes, new_bytes);
  Run& run = *payer_;
  const size_t had_bytes = block == nullptr ? 0 : old_bytes;
  if (new_bytes <= had_bytes) {
    const size_t freed = std::min(had_bytes - new_bytes, run.heap_bytes);
    run.heap_bytes -= freed;
    run.budget->Give(freed);
    return memory_.Reallocate(block, old_bytes, new_bytes);
  }
  const size_t more = new_bytes - had_bytes;
  if (!run.budget->Take(more)) {
    run.refused = true;
    return nullptr;
  }
  run.heap_bytes += more;
  if (more >= kLargeBlockBytes) {
    large_bytes_ += more;
    if (HasLargeGarbage() && run.debugger == nullptr) {
      lua_sethook(run.lua, Interrupt, LUA_MASKCOUNT, 1);
    }
  }
  return memory_.Reallocate(block, old_bytes, new_bytes);
}

bool Vm::HasLargeGarbage() const { return large_bytes_ > std::max(kGarbageBytesMin, bytes() / 2); }

void Vm::CollectLargeGarbage(lua_State* lua) {
  if (!HasLargeGarbage()) return;
  large_bytes_ = 0;
  lua_gc(lua, LUA_GCCOLLECT, 0);
}

bool Vm::IsBloated(size_t kept_bytes_max) const {
  return under_way_ == 0 &&
         memory_.arena_bytes() > std::max(std::min(kBloatBytesMin, kept_bytes_max), 4 * bytes());
}

Vm& Vm::Of(lua_State* lua) {
  void* vm = nullptr;
  lua_getallocf(lua, &vm);
  return *static_cast<Vm*>(vm);
}

int Vm::Open(lua_State* lua) {
  Vm& vm = Of(lua);
  PushWithNames(lua, RunTask);
  vm.task_ = luaL_ref(lua, LUA_REGISTRYINDEX);
  PushWithNames(lua, AddPosition);
  vm.error_handler_ = luaL_ref(lua, LUA_REGISTRYINDEX);
  vm.OpenGlobals(lua);
  return 0;
}

void Vm::OpenGlobals(lua_State* lua) {
  OpenLibraries(lua);
  OpenServerApi(lua, kind_ == Kind::kEval);
  if (kind_ == Kind::kEval) {
    for (const auto& [name, words] : {std::pair("KEYS", &keys_), std::pair("ARGV", &args_)}) {
      lua_newtable(lua);
      lua_pushvalue(lua, -1);
      words->table = luaL_ref(lua, LUA_REGISTRYINDEX);
      lua_setfield(lua, LUA_GLOBALSINDEX, name);
      lua_pushstring(lua, name);
      words->name = luaL_ref(lua, LUA_REGISTRYINDEX);
    }
    for (const char* const name : {"__redis__err__handler", "__server__err__handler"}) {
      PushErrorHandler(lua);
      lua_setfield(lua, LUA_GLOBALSINDEX, name);
    }
  }
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  RaiseOnUnknownField(lua);
  ProtectAll(lua);
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);  // all strings have one, and it leads to no table of the globals
  ProtectAll(lua);
  lua_pop(lua, 2);
  if (kind_ == Kind::kFunctions) {
    // Functions see an empty table; what lies behind it changes while a library loads.
    library_globals_ = luaL_ref(lua, LUA_REGISTRYINDEX);
    PushLoadingGlobals(lua);
    loading_globals_ = luaL_ref(lua, LUA_REGISTRYINDEX);
    lua_newtable(lua);
    lua_newtable(lua);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, library_globals_);
    lua_setfield(lua, -2, "__index");
    SetReadOnly(lua, -1, true);
    lua_setmetatable(lua, -2);
    SetReadOnly(lua, -1, true);
  }
  globals_ = luaL_ref(lua, LUA_REGISTRYINDEX);
}

int Vm::OpenRun(lua_State* lua) {
  Run& run = *static_cast<Run*>(lua_touserdata(lua, 1));
  run.lua = lua_newthread(lua);
  lua_rawgeti(run.lua, LUA_REGISTRYINDEX, Of(lua).task_);
  luaL_ref(lua, LUA_REGISTRYINDEX);  // for ever: runs are kept
  return 0;
}

std::unique_ptr<Run> Vm::TakeRun() {
  std::unique_ptr<Run> run;
  if (!idle_.empty()) {
    run = std::move(idle_.back());
    idle_.pop_back();
    return run;
  }
  try {
    run = std::make_unique<Run>();
  } catch (const std::bad_alloc&) {
    return nullptr;
  }
  if (lua_cpcall(lua_, OpenRun, run.get()) == 0) return run;
  lua_settop(lua_, 0);
  return nullptr;
}

bool Vm::Do(ScriptHost* host, Body body, void* argument, std::string* error) {
  Run* const parked = std::exchange(payer_, nullptr);
  if (memory_.bytes() > collect_at_) Collect();
  std::unique_ptr<Run> run = TakeRun();
  payer_ = parked;
  if (run == nullptr) {
    *error = "not enough memory";
    return false;
  }
  run->host = host;
  run->budget = host == nullptr ? nullptr : host->budget();
  run->heap_bytes = run->packed_bytes = 0;
  run->refused = false;
  run->resp = Resp::k2;
  run->ended_by_force = false;
  run->registered = nullptr;
  run->debugger = nullptr;
  run->random.reset();
  lua_State* const lua = run->lua;
  Task task{body, argument, run.get()};
  int status = 0;
  ++under_way_;
  run->stack.Run([&] {
    PushGlobals(lua);  // the last script may have left others (setfenv)
    lua_replace(lua, LUA_GLOBALSINDEX);
    lua_sethook(lua, Interrupt, LUA_MASKCOUNT, kInstructionsPerInterrupt);
    lua_pushvalue(lua, 1);
    lua_pushlightuserdata(lua, &task);
    status = lua_pcall(lua, 1, 0, 0);
  });
  --under_way_;
  if (status != 0) *error = ToView(lua, -1);
  lua_settop(lua, 1);
  if (current_ == run.get()) current_ = nullptr;
  if (payer_ == run.get()) payer_ = nullptr;
  // What the run leaves behind no longer counts for any request.
  const size_t kept_bytes_max = host == nullptr ? SIZE_MAX : host->KeptBytesMax();
  const bool leaves_much =
      run->heap_bytes > std::max(std::min(kGarbageBytesMin, kept_bytes_max), bytes() / 2);
  if (status == LUA_ERRMEM || leaves_much) Collect();
  const std::exception_ptr thrown = std::exchange(run->thrown, nullptr);
  constexpr size_t kKeptBytes = 64 * 1024;
  run->packed.Release(kKeptBytes);
  idle_.push_back(std::move(run));
  if (thrown) std::rethrow_exception(thrown);
  return status == 0;
}

void Vm::Collect() {
  Run* const parked = std::exchange(payer_, nullptr);
  lua_gc(lua_, LUA_GCCOLLECT, 0);
  payer_ = parked;
  large_bytes_ = 0;
  collect_at_ = memory_.bytes() + memory_.bytes_left() / 2;
}

void Vm::Enter(lua_State* lua, Run& run) {
  payer_ = run.budget == nullptr ? nullptr : &run;
  luaL_checkstack(lua, 8, "globals");
  if (kind_ == Kind::kEval) {
    if (current_ != nullptr && current_ != &run) KeepGlobals(lua, *current_);
    current_ = &run;
    if (run.kept_keys == LUA_NOREF) return;
    lua_rawgeti(lua, LUA_REGISTRYINDEX, run.kept_keys);
    PutGlobal(lua, keys_);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, run.kept_args);
    PutGlobal(lua, args_);
    Drop(std::exchange(run.kept_keys, LUA_NOREF));
    Drop(std::exchange(run.kept_args, LUA_NOREF));
    return;
  }
  current_ = &run;
  if (is_loading_ == (run.registered != nullptr)) return;
  PushGlobals(lua);
  lua_getmetatable(lua, -1);
  SetReadOnly(lua, -1, false);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, is_loading_ ? library_globals_ : loading_globals_);
  lua_setfield(lua, -2, "__index");
  SetReadOnly(lua, -1, true);
  lua_pop(lua, 2);
  is_loading_ = !is_loading_;
}

void Vm::KeepGlobals(lua_State* lua, Run& run) {
  if (run.kept_keys != LUA_NOREF) return;
  PushGlobals(lua);
  lua_getfield(lua, -1, "ARGV");
  lua_getfield(lua, -2, "KEYS");
  const int keys = luaL_ref(lua, LUA_REGISTRYINDEX);
  run.kept_args = luaL_ref(lua, LUA_REGISTRYINDEX);
  run.kept_keys = keys;
  lua_pop(lua, 1);
}

void Vm::SetKeysAndArgs(lua_State* lua, const ScriptInput& input) {
  SetGlobal(lua, keys_, input.keys);
  SetGlobal(lua, args_, input.args);
}

void Vm::SetGlobal(lua_State* lua, GlobalWords& global, std::span<const std::string_view> words) {
  lua_rawgeti(lua, LUA_REGISTRYINDEX, global.table);
  if (under_way_ == 1 && global.count == words.size() && IsUntouched(lua, -1)) {
    SetWords(lua, words);
    SetUntouched(lua, -1);
    return lua_pop(lua, 1);
  }
  lua_pop(lua, 1);
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  SetWords(lua, words);
  SetUntouched(lua, -1);
  PutGlobal(lua, global);
  global.count = words.size();
}

void Vm::PutGlobal(lua_State* lua, GlobalWords& global) {
  global.count = SIZE_MAX;
  lua_pushvalue(lua, -1);
  lua_rawseti(lua, LUA_REGISTRYINDEX, global.table);
  PushGlobals(lua);
  SetReadOnly(lua, -1, false);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, global.name);
  lua_pushvalue(lua, -3);
  lua_rawset(lua, -3);
  SetReadOnly(lua, -1, true);
  lua_pop(lua, 2);
}

uint64_t Vm::DrawRandomState() { return random_.Next() & ((uint64_t{1} << 48) - 1); }

void SetWords(lua_State* lua, std::span<const std::string_view> words) {
  for (size_t i = 0; i < words.size(); ++i) {
    Push(lua, words[i]);
    lua_rawseti(lua, -2, static_cast<int>(i + 1));
  }
}

void CheckRoom(lua_State* lua, const ByteBuffer& packed, size_t more) {
  if (packed.size() + more > Vm::Of(lua).bytes_left()) luaL_error(lua, "not enough memory");
  Run* const run = Vm::Of(lua).current();
  if (run == nullptr || packed.size() + more <= run->packed_bytes) return;
  // A buffer that grows exists twice while it is copied.
  const size_t copied_bytes = packed.size() + more > packed.capacity() ? packed.size() : 0;
  TakeRoom(lua, packed.size() + more - run->packed_bytes + copied_bytes);
  if (run->budget != nullptr) run->budget->Give(copied_bytes);
  run->packed_bytes = packed.size() + more;
}

void TakeRoom(lua_State* lua, size_t bytes) {
  Run* const run = Vm::Of(lua).current();
  if (run == nullptr || run->budget == nullptr || run->budget->Take(bytes)) return;
  run->refused = true;
  luaL_error(lua, "not enough memory");
}

const char* TextOfEnd(lua_State* lua, const Run& run) {
  if (run.registered != nullptr) return "ERR FUNCTION LOAD timeout";
  return Vm::Of(lua).kind() == Vm::Kind::kEval ? "ERR Script killed by user with SCRIPT KILL."
                                               : "ERR Script killed by user with FUNCTION KILL.";
}

void EndByForce(lua_State* lua, Run& run) {
  // From now on the next instruction of each thread ends it again, should a pcall have caught this.
  lua_sethook(lua, Interrupt, LUA_MASKCOUNT, 1);
  lua_sethook(run.lua, Interrupt, LUA_MASKCOUNT, 1);
  luaL_checkstack(lua, 4, "error");
  lua_createtable(lua, 0, 1);
  lua_pushstring(lua, TextOfEnd(lua, run));
  lua_setfield(lua, -2, "err");
  lua_error(lua);
  std::abort();  // it does not return
}

void Interrupt(lua_State* lua, lua_Debug*) {
  Run& run = *Vm::Of(lua).current();
  if (run.ended_by_force) EndByForce(lua, run);
  if (lua_gethookcount(lua) != kInstructionsPerInterrupt) {  // it was overdue
    lua_sethook(lua, Interrupt, LUA_MASKCOUNT, kInstructionsPerInterrupt);
  }
  Vm::Of(lua).CollectLargeGarbage(lua);
  AskHost(lua, run, [&] {
    if (run.host->Interrupt() == ScriptHost::Verdict::kKill) run.ended_by_force = true;
  });
}

}  // namespace norn::script
