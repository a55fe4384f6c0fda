#pragma once
// Lua 5.1's C API, and what the interpreter adds to it.

extern "C" {
#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>
}

#include <string_view>

namespace norn::script {

// The string at `index`; empty for what is neither a string nor a number. Lives as long as Lua holds the value. A number there becomes
// a string in place.
inline std::string_view ToView(lua_State* lua, int index) {
  size_t size = 0;
  const char* const text = lua_tolstring(lua, index, &size);
  return {text == nullptr ? "" : text, size};
}

inline void Push(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
}

// Tables that no script can change, not even by rawset (read_only.cc): writes raise "Attempt to modify a readonly table".
void SetReadOnly(lua_State* lua, int index, bool read_only);
bool IsReadOnly(lua_State* lua, int index);

// Whether nothing has been written to the table since, and it has no other metatable.
void SetUntouched(lua_State* lua, int index);
bool IsUntouched(lua_State* lua, int index);

}  // namespace norn::script
