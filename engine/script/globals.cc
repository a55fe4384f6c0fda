#include "engine/script/globals.h"

#include <algorithm>
#include <climits>
#include <cmath>
#include <cstdint>
#include <cstring>

#include "engine/script/vm.h"

namespace norn::script {
namespace {

// Lua's matcher calls itself once for each of these in a pattern, and does not count.
constexpr size_t kPatternItemsMax = 1000;

// Upvalues: Lua's function, and whether its fourth argument asks for a plain search.
int GuardPattern(lua_State* lua) {
  const std::string_view pattern = ToView(lua, 2);
  const bool plain = lua_toboolean(lua, lua_upvalueindex(2)) != 0 && lua_toboolean(lua, 4) != 0;
  if (!plain && pattern.size() > kPatternItemsMax &&
      static_cast<size_t>(std::count_if(pattern.begin(), pattern.end(), [](char c) {
        return c == '*' || c == '+' || c == '-' || c == '?';
      })) > kPatternItemsMax) {
    return luaL_error(lua, "pattern too complex");
  }
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

// As Lua's own, but at once: that one adds piece by piece, and would add nothing for minutes.
int Repeat(lua_State* lua) {
  size_t size = 0;
  const char* const text = luaL_checklstring(lua, 1, &size);
  const auto count = static_cast<size_t>(std::max(luaL_checkint(lua, 2), 0));
  if (size == 0 || count == 0) {
    lua_pushliteral(lua, "");
    return 1;
  }
  if (size > SIZE_MAX / 2 / count) return luaL_error(lua, "not enough memory");
  auto* const repeated = static_cast<char*>(lua_newuserdata(lua, size * count));
  for (size_t i = 0; i < count; ++i) std::memcpy(repeated + i * size, text, size);
  lua_pushlstring(lua, repeated, size * count);
  return 1;
}

// Lua's own overflows where the range is wider than an int.
int Unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int64_t first = luaL_optint(lua, 2, 1);
  const int64_t last =
      lua_isnoneornil(lua, 3) ? static_cast<int64_t>(lua_objlen(lua, 1)) : luaL_checkint(lua, 3);
  if (first > last) return 0;
  const int64_t count = last - first + 1;
  if (count >= INT_MAX || lua_checkstack(lua, static_cast<int>(count)) == 0) {
    return luaL_error(lua, "too many results to unpack");
  }
  for (int64_t i = first; i <= last; ++i) lua_rawgeti(lua, 1, static_cast<int>(i));
  return static_cast<int>(count);
}

// Since Redis 7 errors are tables; scripts that are older expect the text.
int ProtectedCall(lua_State* lua) {
  luaL_checkany(lua, 1);
  const bool failed = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0) != 0;
  Run* const run = Vm::Of(lua).current();
  if (run != nullptr && run->ended_by_force) EndByForce(lua, *run);
  if (failed && lua_istable(lua, -1)) {
    lua_getfield(lua, -1, "err");
    lua_isstring(lua, -1) != 0 ? lua_replace(lua, -2) : lua_pop(lua, 1);
  }
  luaL_checkstack(lua, 1, "results");
  lua_pushboolean(lua, !failed);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

// Valkey: a script may also stop the collector there, or pace it, for all scripts after it. Here that has no effect.
int CollectGarbage(lua_State* lua) {
  static const char* const kOptions[] = {"stop", "restart",  "collect",    "count",
                                         "step", "setpause", "setstepmul", nullptr};
  switch (luaL_checkoption(lua, 1, "collect", kOptions)) {
    case 2:
      lua_pushinteger(lua, lua_gc(lua, LUA_GCCOLLECT, 0));
      return 1;
    case 3:
      lua_pushnumber(lua, lua_gc(lua, LUA_GCCOUNT, 0) + lua_gc(lua, LUA_GCCOUNTB, 0) / 1024.0);
      return 1;
    case 4:
      lua_pushboolean(lua, lua_gc(lua, LUA_GCSTEP, luaL_optint(lua, 2, 0)));
      return 1;
    default:
      lua_pushinteger(lua, 0);
      return 1;
  }
}

// Valkey: the metatable of a proxy can be changed there, and with it a script leaves code (__gc) to run within others.
int NewProxy(lua_State* lua) {
  lua_settop(lua, 1);
  lua_newuserdata(lua, 0);
  if (lua_isuserdata(lua, 1) != 0 && lua_getmetatable(lua, 1) != 0) {
    lua_setmetatable(lua, 2);
  } else if (lua_toboolean(lua, 1) != 0) {
    luaL_argcheck(lua, lua_isboolean(lua, 1), 1, "boolean or proxy expected");
    lua_newtable(lua);
    SetReadOnly(lua, -1, true);
    lua_setmetatable(lua, 2);
  }
  return 1;
}

// The generator of POSIX's lrand48: the same numbers for the same seed wherever a script runs.
uint64_t RandomStateOf(int seed) { return uint64_t{static_cast<uint32_t>(seed)} << 16 | 0x330e; }

double NextRandom(lua_State* lua) {
  Vm& vm = Vm::Of(lua);
  std::optional<uint64_t>& state = vm.current()->random;
  if (!state.has_value()) state = vm.DrawRandomState();
  *state = (*state * 0x5deece66d + 0xb) & ((uint64_t{1} << 48) - 1);
  const auto number = static_cast<int32_t>(*state >> 17);
  return static_cast<double>(number % INT32_MAX) / INT32_MAX;
}

int Random(lua_State* lua) {
  const double unit = NextRandom(lua);
  switch (lua_gettop(lua)) {
    case 0:
      lua_pushnumber(lua, unit);
      return 1;
    case 1: {
      const int high = luaL_checkint(lua, 1);
      luaL_argcheck(lua, 1 <= high, 1, "interval is empty");
      lua_pushnumber(lua, std::floor(unit * high) + 1);
      return 1;
    }
    case 2: {
      const int low = luaL_checkint(lua, 1);
      const int high = luaL_checkint(lua, 2);
      luaL_argcheck(lua, low <= high, 2, "interval is empty");
      lua_pushnumber(lua, std::floor(unit * (static_cast<double>(high) - low + 1)) + low);
      return 1;
    }
    default:
      return luaL_error(lua, "wrong number of arguments");
  }
}

int RandomSeed(lua_State* lua) {
  const int seed = luaL_checkint(lua, 1);
  Vm::Of(lua).current()->random = RandomStateOf(seed);
  return 0;
}

int Clock(lua_State* lua) {
  Run& run = *Vm::Of(lua).current();
  Duration used;
  AskHost(lua, run, [&] { used = run.host->ProcessorTime(); });
  lua_pushnumber(lua, used.seconds());
  return 1;
}

int RaiseUnknownField(lua_State* lua) {
  if (lua_isstring(lua, 2) == 0) {
    return luaL_error(lua, "Second argument to luaProtectedTableError must be a string or number");
  }
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    lua_tostring(lua, 2));
}

void Open(lua_State* lua, const char* name, lua_CFunction open) {
  lua_pushcfunction(lua, open);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

void OpenOwnLibraries(lua_State* lua) {
  Open(lua, "", luaopen_base);
  Open(lua, LUA_TABLIBNAME, luaopen_table);
  Open(lua, LUA_STRLIBNAME, luaopen_string);
  Open(lua, LUA_MATHLIBNAME, luaopen_math);

  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  for (const char* const outside : {"print", "dofile", "loadfile"}) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, outside);
  }
  SetFunctions(lua, {{"pcall", ProtectedCall},
                     {"tostring", ToString},
                     {"unpack", Unpack},
                     {"collectgarbage", CollectGarbage},
                     {"newproxy", NewProxy}});
  // With these, scripts have found ways into the environment of others.
  for (const char* const insecure : {"getfenv", "setfenv", "newproxy"}) {
    if (Vm::Of(lua).insecure_api()) break;
    lua_pushnil(lua);
    lua_setfield(lua, -2, insecure);
  }
  lua_newtable(lua);
  SetFunctions(lua, {{"clock", Clock}});
  lua_setfield(lua, -2, "os");
  lua_getfield(lua, -1, "math");
  SetFunctions(lua, {{"random", Random}, {"randomseed", RandomSeed}});
  lua_getfield(lua, -2, "string");
  SetFunctions(lua, {{"rep", Repeat}});
  for (const char* const matcher : {"find", "match", "gmatch", "gfind", "gsub"}) {
    lua_getfield(lua, -1, matcher);
    lua_pushboolean(lua, std::string_view(matcher) == "find");
    lua_pushcclosure(lua, GuardPattern, 2);
    lua_setfield(lua, -2, matcher);
  }
  lua_pop(lua, 3);
}

}  // namespace

void SetFunctions(lua_State* lua, std::initializer_list<luaL_Reg> functions) {
  for (const luaL_Reg& function : functions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
}

// Lua's own prints addresses, whose upper halves differ from process to process (memory.h).
int ToString(lua_State* lua) {
  luaL_checkany(lua, 1);
  if (luaL_callmeta(lua, 1, "__tostring") != 0) return 1;
  switch (lua_type(lua, 1)) {
    case LUA_TNUMBER:
    case LUA_TSTRING:
      lua_pushvalue(lua, 1);
      lua_tostring(lua, -1);
      return 1;
    case LUA_TBOOLEAN:
      lua_pushstring(lua, lua_toboolean(lua, 1) != 0 ? "true" : "false");
      return 1;
    case LUA_TNIL:
      lua_pushliteral(lua, "nil");
      return 1;
    default: {
      const auto address =
          static_cast<uint32_t>(reinterpret_cast<uintptr_t>(lua_topointer(lua, 1)));
      lua_pushfstring(lua, "%s: %p", luaL_typename(lua, 1),
                      reinterpret_cast<void*>(uintptr_t{address}));
      return 1;
    }
  }
}

void OpenLibraries(lua_State* lua) {
  OpenOwnLibraries(lua);
  PushBitLibrary(lua);
  lua_setfield(lua, LUA_GLOBALSINDEX, "bit");
  PushJsonLibrary(lua);
  lua_setfield(lua, LUA_GLOBALSINDEX, "cjson");
  PushStructLibrary(lua);
  lua_setfield(lua, LUA_GLOBALSINDEX, "struct");
  PushMessagePackLibrary(lua);
  lua_setfield(lua, LUA_GLOBALSINDEX, "cmsgpack");
}

void RaiseOnUnknownField(lua_State* lua) {
  lua_newtable(lua);
  lua_pushcfunction(lua, RaiseUnknownField);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);
}

void ProtectAll(lua_State* lua) {
  if (IsReadOnly(lua, -1)) return;
  SetReadOnly(lua, -1, true);
  luaL_checkstack(lua, 4, "tables");
  lua_pushnil(lua);
  while (lua_next(lua, -2) != 0) {
    if (lua_istable(lua, -1)) ProtectAll(lua);
    lua_pop(lua, 1);
  }
  if (lua_getmetatable(lua, -1) != 0) {
    ProtectAll(lua);
    lua_pop(lua, 1);
  }
}

}  // namespace norn::script
