#include "engine/script/values.h"

#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <string>

#include "engine/base/check.h"
#include "engine/script/vm.h"

namespace norn::script {
namespace {

constexpr const char* kNames[] = {
    "err",    "ok",     "double", "big_number", "verbatim_string",
    "format", "string", "map",    "set",        "ignore_error_stats_update",
    "source", "line",
};
static_assert(std::size(kNames) == kNameCount);

// The number of a header, and the begin of what follows its line.
const char* ReadNumber(const char* at, int64_t* number) {
  const bool negative = *at == '-';
  if (negative) ++at;
  uint64_t value = 0;
  for (; *at != '\r'; ++at) value = value * 10 + static_cast<uint64_t>(*at - '0');
  *number = static_cast<int64_t>(negative ? 0 - value : value);
  return at + 2;
}

std::string_view ReadLine(const char* at) {
  return {at, static_cast<size_t>(static_cast<const char*>(std::strchr(at, '\r')) - at)};
}

const char* Behind(std::string_view line) { return line.data() + line.size() + 2; }

// A table with one field, whose value is the one on top of the stack.
void WrapAs(lua_State* lua, Name name) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  PushName(lua, name);
  lua_insert(lua, -2);
  lua_rawset(lua, -3);
}

const char* PushArray(lua_State* lua, const char* at) {
  int64_t count = 0;
  at = ReadNumber(at, &count);
  if (count < 0) {
    lua_pushboolean(lua, 0);
    return at;
  }
  luaL_checkstack(lua, 8, "reply");
  lua_createtable(lua, static_cast<int>(count), 0);
  for (int i = 1; i <= count; ++i) {
    at = PushReply(lua, at);
    lua_rawseti(lua, -2, i);
  }
  return at;
}

// {map = {key = value, ...}} or {set = {member = true, ...}}
const char* PushFields(lua_State* lua, const char* at, Name name) {
  int64_t count = 0;
  at = ReadNumber(at, &count);
  luaL_checkstack(lua, 8, "reply");
  lua_createtable(lua, 0, static_cast<int>(count));
  for (int64_t i = 0; i < count; ++i) {
    at = PushReply(lua, at);
    if (name == kMap) {
      at = PushReply(lua, at);
    } else {
      lua_pushboolean(lua, 1);
    }
    lua_rawset(lua, -3);
  }
  WrapAs(lua, name);
  return at;
}

const char* PushVerbatim(lua_State* lua, const char* at) {
  int64_t size = 0;
  at = ReadNumber(at, &size);
  constexpr int kFormatBytes = 3;  // and a colon
  lua_createtable(lua, 0, 2);
  PushName(lua, kString);
  Push(lua, {at + kFormatBytes + 1, static_cast<size_t>(size - kFormatBytes - 1)});
  lua_rawset(lua, -3);
  PushName(lua, kFormat);
  Push(lua, {at, kFormatBytes});
  lua_rawset(lua, -3);
  WrapAs(lua, kVerbatimString);
  return at + size + 2;
}

const char* PushDouble(lua_State* lua, const char* at) {
  const std::string_view line = ReadLine(at);
  double value = 0;
  std::from_chars(line.data(), line.data() + line.size(), value);
  lua_pushnumber(lua, value);
  WrapAs(lua, kDouble);
  return Behind(line);
}

const char* PushCommandError(lua_State* lua, const char* at) {
  const std::string_view line = ReadLine(at);
  if (line.find(' ') == std::string_view::npos) {
    lua_pushliteral(lua, "ERR ");
    Push(lua, line);
    lua_concat(lua, 2);
    WrapAs(lua, kErr);
  } else {
    PushError(lua, line);
  }
  // The command has counted it.
  PushName(lua, kIgnoreErrorStatsUpdate);
  lua_pushboolean(lua, 1);
  lua_rawset(lua, -3);
  return Behind(line);
}

// Says nothing of what describes the reply, only the reply itself.
const char* PushBehindAttribute(lua_State* lua, const char* at) {
  int64_t count = 0;
  at = ReadNumber(at, &count);
  for (int64_t i = 0; i < 2 * count; ++i) {
    at = PushReply(lua, at);
    lua_pop(lua, 1);
  }
  return PushReply(lua, at);
}

// The field `name` of the table below the top; pushes it and returns true if it has the type. Fields that are read here never run a
// metamethod.
bool PushField(lua_State* lua, Name name, int type) {
  PushName(lua, name);
  lua_rawget(lua, -2);
  if (lua_type(lua, -1) == type) {
    if (type == LUA_TSTRING) TakeRoom(lua, lua_objlen(lua, -1));
    return true;
  }
  lua_pop(lua, 1);
  return false;
}

// What a line of the protocol may hold: no CR or LF, and nothing behind a zero byte.
template <typename Write>
void WriteLine(std::string_view text, Write write) {
  text = text.substr(0, text.find('\0'));
  if (text.find_first_of("\r\n") == std::string_view::npos) return write(text);
  std::string line(text);
  for (char& c : line) {
    if (c == '\r' || c == '\n') c = ' ';
  }
  write(line);
}

int64_t ToInteger(double number) {
  constexpr double kLimit = 9223372036854775808.0;  // 2^63
  return number >= -kLimit && number < kLimit ? static_cast<int64_t>(number) : INT64_MIN;
}

// The fields of the table on top of the stack, as they come.
void WriteFields(lua_State* lua, Resp resp, Name name, ReplyWriter& reply) {
  const ReplyWriter::Deferred begun = reply.BeginDeferred();
  size_t count = 0;
  lua_pushnil(lua);
  while (lua_next(lua, -2) != 0) {
    lua_pushvalue(lua, -2);
    WriteReply(lua, resp, reply);
    if (name == kMap) {
      WriteReply(lua, resp, reply);
    } else {
      lua_pop(lua, 1);
    }
    ++count;
  }
  name == kMap ? reply.EndMap(begun, count) : reply.EndSet(begun, count);
}

void WriteArray(lua_State* lua, Resp resp, ReplyWriter& reply) {
  const ReplyWriter::Deferred begun = reply.BeginDeferred();
  int count = 0;
  while (true) {
    lua_rawgeti(lua, -1, count + 1);
    if (lua_isnil(lua, -1)) break;
    WriteReply(lua, resp, reply);
    ++count;
  }
  lua_pop(lua, 1);
  reply.EndArray(begun, static_cast<size_t>(count));
}

bool WriteVerbatim(lua_State* lua, ReplyWriter& reply) {
  const int top = lua_gettop(lua);
  const bool is_one = PushField(lua, kVerbatimString, LUA_TTABLE) &&
                      PushField(lua, kFormat, LUA_TSTRING) &&
                      (lua_pushvalue(lua, -2), PushField(lua, kString, LUA_TSTRING));
  if (is_one) {
    std::string format(ToView(lua, top + 2));
    format.resize(3, ' ');
    reply.Verbatim(format, ToView(lua, -1));
  }
  lua_settop(lua, top);
  return is_one;
}

// The table on top of the stack, which stays there.
void WriteTable(lua_State* lua, Resp resp, ReplyWriter& reply) {
  const int top = lua_gettop(lua);
  if (PushField(lua, kErr, LUA_TSTRING)) {
    WriteLine(ToView(lua, -1), [&](std::string_view line) { reply.Error(line); });
  } else if (PushField(lua, kOk, LUA_TSTRING)) {
    WriteLine(ToView(lua, -1), [&](std::string_view line) { reply.Simple(line); });
  } else if (PushField(lua, kDouble, LUA_TNUMBER)) {
    reply.Double(lua_tonumber(lua, -1));
  } else if (PushField(lua, kBigNumber, LUA_TSTRING)) {
    WriteLine(ToView(lua, -1), [&](std::string_view line) { reply.BigNumber(line); });
  } else if (WriteVerbatim(lua, reply)) {
    return;
  } else if (PushField(lua, kMap, LUA_TTABLE)) {
    WriteFields(lua, resp, kMap, reply);
  } else if (PushField(lua, kSet, LUA_TTABLE)) {
    WriteFields(lua, resp, kSet, reply);
  } else {
    WriteArray(lua, resp, reply);
  }
  lua_settop(lua, top);
}

}  // namespace

void PushWithNames(lua_State* lua, lua_CFunction function) {
  for (const char* const name : kNames) lua_pushstring(lua, name);
  lua_pushcclosure(lua, function, kNameCount);
}

void PushError(lua_State* lua, std::string_view text) {
  Push(lua, text);
  WrapAs(lua, kErr);
}

int Raise(lua_State* lua, std::string_view text) {
  PushError(lua, text);
  return lua_error(lua);
}

const char* PushReply(lua_State* lua, const char* at) {
  int64_t number = 0;
  switch (*at++) {
    case '$':
      at = ReadNumber(at, &number);
      if (number < 0) {
        lua_pushboolean(lua, 0);
        return at;
      }
      Push(lua, {at, static_cast<size_t>(number)});
      return at + number + 2;
    case ':':
      at = ReadNumber(at, &number);
      lua_pushnumber(lua, static_cast<lua_Number>(number));
      return at;
    case '+': {
      const std::string_view line = ReadLine(at);
      Push(lua, line);
      WrapAs(lua, kOk);
      return Behind(line);
    }
    case '-':
      return PushCommandError(lua, at);
    case '*':
    case '>':
      return PushArray(lua, at);
    case '_':
      lua_pushnil(lua);
      return at + 2;
    case '#':
      lua_pushboolean(lua, *at == 't');
      return at + 3;
    case ',':
      return PushDouble(lua, at);
    case '%':
      return PushFields(lua, at, kMap);
    case '~':
      return PushFields(lua, at, kSet);
    case '=':
      return PushVerbatim(lua, at);
    case '|':
      return PushBehindAttribute(lua, at);
    default: {
      CHECK_MSG(at[-1] == '(', "unknown type of reply");
      const std::string_view line = ReadLine(at);
      Push(lua, line);
      WrapAs(lua, kBigNumber);
      return Behind(line);
    }
  }
}

void WriteReply(lua_State* lua, Resp resp, ReplyWriter& reply) {
  if (lua_checkstack(lua, 5) == 0) {
    reply.Error("ERR reached lua stack limit");
    return lua_pop(lua, 1);
  }
  // A value that lies in many places is written as often.
  constexpr size_t kFrameBytes = 8;
  TakeRoom(lua, kFrameBytes);
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
      TakeRoom(lua, lua_objlen(lua, -1));
      reply.Bulk(ToView(lua, -1));
      break;
    case LUA_TNUMBER:
      reply.Integer(ToInteger(lua_tonumber(lua, -1)));
      break;
    case LUA_TBOOLEAN:
      if (resp == Resp::k3) {
        reply.Bool(lua_toboolean(lua, -1) != 0);
      } else if (lua_toboolean(lua, -1) != 0) {
        reply.Integer(1);
      } else {
        reply.Null();
      }
      break;
    case LUA_TTABLE:
      WriteTable(lua, resp, reply);
      break;
    default:
      reply.Null();
  }
  lua_pop(lua, 1);
}

}  // namespace norn::script
