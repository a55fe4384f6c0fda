// server.register_function, by which a library names its functions while it loads: with (name, function), or with one table of named
// arguments.

#include <optional>
#include <string>

#include "engine/base/text.h"
#include "engine/script/globals.h"
#include "engine/script/values.h"
#include "engine/script/vm.h"

namespace norn::script {
namespace {

// The flags in the list on top of the stack. False: one of them is none.
bool ReadFlags(lua_State* lua, ScriptFlags* flags) {
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, -1, i);
    const bool is_end = lua_isnil(lua, -1);
    const bool is_known = !is_end && lua_isstring(lua, -1) != 0 && SetFlag(ToView(lua, -1), flags);
    lua_pop(lua, 1);
    if (is_end) return true;
    if (!is_known) return false;
  }
}

// One named argument: its value is on top of the stack, its name below. Null: it is right.
const char* ReadNamed(lua_State* lua, Registered& registered) {
  if (lua_isstring(lua, -2) == 0)
    return "named argument key given to server.register_function is not a string";
  const std::string_view name = lua_type(lua, -2) == LUA_TSTRING ? ToView(lua, -2) : "";
  if (EqualsIgnoreCase(name, "function_name")) {
    if (lua_isstring(lua, -1) == 0)
      return "function_name argument given to server.register_function must be a string";
    registered.function.name = ToView(lua, -1);
  } else if (EqualsIgnoreCase(name, "description")) {
    if (lua_isstring(lua, -1) == 0)
      return "description argument given to server.register_function must be a string";
    registered.function.description = ToView(lua, -1);
  } else if (EqualsIgnoreCase(name, "callback")) {
    if (!lua_isfunction(lua, -1))
      return "callback argument given to server.register_function must be a function";
    lua_pushvalue(lua, -1);
    registered.reference = luaL_ref(lua, LUA_REGISTRYINDEX);
  } else if (EqualsIgnoreCase(name, "flags")) {
    if (!lua_istable(lua, -1)) {
      return "flags argument to server.register_function must be a table representing function "
             "flags";
    }
    if (!ReadFlags(lua, &registered.function.flags)) return "unknown flag given";
  } else {
    return "unknown argument given to server.register_function";
  }
  return nullptr;
}

const char* ReadTable(lua_State* lua, Registered& registered) {
  if (!lua_istable(lua, 1)) {
    return "calling server.register_function with a single argument is only applicable to Lua "
           "table (representing "
           "named arguments).";
  }
  bool has_name = false;
  lua_pushnil(lua);
  while (lua_next(lua, 1) != 0) {
    if (const char* const error = ReadNamed(lua, registered)) return error;
    has_name = has_name || EqualsIgnoreCase(ToView(lua, -2), "function_name");
    lua_pop(lua, 1);
  }
  if (!has_name) return "server.register_function must get a function name argument";
  if (registered.reference == LUA_NOREF)
    return "server.register_function must get a callback argument";
  return nullptr;
}

const char* ReadPair(lua_State* lua, Registered& registered) {
  if (lua_isstring(lua, 1) == 0)
    return "first argument to server.register_function must be a string";
  if (!lua_isfunction(lua, 2))
    return "second argument to server.register_function must be a function";
  registered.function.name = ToView(lua, 1);
  registered.reference = luaL_ref(lua, LUA_REGISTRYINDEX);
  return nullptr;
}

}  // namespace

int RegisterFunction(lua_State* lua) {
  Run* const run = Vm::Of(lua).current();
  if (run == nullptr || run->registered == nullptr) {
    return Raise(lua, "ERR server.register_function can only be called on FUNCTION LOAD command");
  }
  const int count = lua_gettop(lua);
  if (count < 1 || count > 2)
    return Raise(lua, "ERR wrong number of arguments to server.register_function");
  const char* error = nullptr;
  AskHost(lua, *run, [&] {
    Registered& registered = run->registered->emplace_back();
    error = count == 1 ? ReadTable(lua, registered) : ReadPair(lua, registered);
    if (error != nullptr) run->registered->pop_back();
  });
  if (error == nullptr) return 0;
  lua_pushfstring(lua, "ERR %s", error);
  return Raise(lua, ToView(lua, -1));
}

}  // namespace norn::script
