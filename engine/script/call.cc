#include "engine/script/call.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "engine/script/debugger.h"
#include "engine/script/globals.h"
#include "engine/script/values.h"

namespace norn::script {
namespace {

struct Request {
  Vm* vm;
  int function;
  std::string_view name;
  const ScriptInput* input;
  ReplyWriter* reply;
  size_t reply_begin;
  Debugger* debugger;
  ScriptOutcome outcome;
  bool replies = false;  // the script has ended
};

void PushWords(lua_State* lua, std::span<const std::string_view> words) {
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  SetWords(lua, words);
}

bool HasField(lua_State* lua, Name name) {
  PushName(lua, name);
  lua_gettable(lua, -2);
  const bool is_text = lua_isstring(lua, -1) != 0;
  if (!is_text) lua_pop(lua, 1);
  return is_text;
}

// Keeps the code ERR: OOM would tell the client that nothing was written.
std::string LackOfMemory(std::string_view name, std::string_view refusal) {
  return fmt::format("ERR Error running script {}, not enough memory:{}", name,
                     refusal.substr(refusal.find(' ')));
}

// For the error on top of the stack.
void WriteError(lua_State* lua, Request& request) {
  request.outcome.error = true;
  if (!lua_istable(lua, -1)) {
    constexpr size_t kTextBytesMax = 100;
    const std::string_view text =
        lua_isstring(lua, -1) != 0 ? ToView(lua, -1) : "execution failure";
    request.reply->Error(fmt::format("ERR Error running script {}, {}", request.name,
                                     text.substr(0, kTextBytesMax)));
    return;
  }
  PushName(lua, kIgnoreErrorStatsUpdate);
  lua_rawget(lua, -2);
  request.outcome.error_was_counted = lua_toboolean(lua, -1) != 0;
  lua_pop(lua, 1);
  const int error = lua_gettop(lua);
  const auto field = [&](Name name) {
    lua_pushvalue(lua, error);
    return HasField(lua, name) ? ToView(lua, -1) : std::string_view();
  };
  const std::string_view text = field(kErr);
  const std::string_view source = field(kSource);
  const std::string_view line = field(kLine);
  std::string message(text.data() == nullptr ? "ERR unknown error" : text);
  if (source.data() != nullptr && line.data() != nullptr) {
    message += fmt::format(" script: {}, on {}:{}.", request.name, source, line);
  }
  request.reply->Error(message);
}

void WriteResult(lua_State* lua, const Run& run, Request& request) {
  if (lua_istable(lua, -1)) {
    PushName(lua, kErr);
    lua_rawget(lua, -2);
    request.outcome.error = lua_type(lua, -1) == LUA_TSTRING;
    lua_pop(lua, 1);
    if (request.outcome.error) {
      PushName(lua, kIgnoreErrorStatsUpdate);
      lua_rawget(lua, -2);
      request.outcome.error_was_counted = lua_toboolean(lua, -1) != 0;
      lua_pop(lua, 1);
    }
  }
  WriteReply(lua, run.resp, *request.reply);
}

void RunFunction(lua_State* lua, Run& run, void* argument) {
  Request& request = *static_cast<Request*>(argument);
  const bool for_eval = request.vm->kind() == Vm::Kind::kEval;
  if (for_eval) {
    request.vm->SetKeysAndArgs(lua, *request.input);
  }
  request.vm->PushErrorHandler(lua);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, request.function);
  if (for_eval) {
    // The last run may have given the function another environment.
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    lua_setfenv(lua, -2);
  } else {
    PushWords(lua, request.input->keys);
    PushWords(lua, request.input->args);
  }
  if (request.debugger != nullptr) {
    run.debugger = request.debugger;
    lua_sethook(lua, DebugHook, LUA_MASKLINE | LUA_MASKCOUNT, kInstructionsPerInterrupt);
  }
  const int status = lua_pcall(lua, for_eval ? 0 : 2, 1, 1);
  if (run.ended_by_force && status == 0) {  // its last instruction swallowed the end
    lua_pop(lua, 1);
    PushError(lua, TextOfEnd(lua, run));
  }
  request.reply_begin = request.reply->out().size();
  request.replies = !run.thrown;
  if (status != 0 && run.refused && !run.ended_by_force) {
    request.outcome.error = true;
    request.reply->Error(LackOfMemory(request.name, run.budget->error()));
  } else if (status != 0 || run.ended_by_force) {
    WriteError(lua, request);
  } else {
    WriteResult(lua, run, request);
  }
}

}  // namespace

int AddPosition(lua_State* lua) {
  lua_settop(lua, 1);
  lua_Debug raised;
  const auto is_at = [&](int level) {
    return lua_getstack(lua, level, &raised) != 0 && lua_getinfo(lua, "Sl", &raised) != 0;
  };
  // An error of a C function is that of its caller.
  bool is_known = is_at(1);
  if (is_known && std::strcmp(raised.what, "C") == 0) is_known = is_at(2);
  if (!lua_istable(lua, 1)) {
    lua_pushcfunction(lua, ToString);
    lua_insert(lua, 1);
    lua_call(lua, 1, 1);
    lua_pushliteral(lua, "ERR ");
    lua_insert(lua, 1);
    lua_concat(lua, 2);
    PushError(lua, ToView(lua, 1));
    lua_replace(lua, 1);
  }
  if (is_known) {
    PushName(lua, kSource);
    lua_pushstring(lua, raised.source);
    lua_settable(lua, 1);
    PushName(lua, kLine);
    lua_pushinteger(lua, raised.currentline);
    lua_settable(lua, 1);
  }
  return 1;
}

ScriptOutcome Call(Vm& vm, int function, std::string_view name, std::string_view source,
                   const ScriptInput& input, ScriptHost& host, ReplyWriter& reply) {
  DebugConsole* const console = host.console();
  std::optional<Debugger> debugger;
  if (console != nullptr) debugger.emplace(source, *console);
  Request request{
      &vm, function, name, &input, &reply, reply.out().size(), debugger ? &*debugger : nullptr, {}};
  std::string error;
  std::string_view refusal;
  bool done = false;
  try {
    done = vm.Do(&host, RunFunction, &request, &error);
    if (!done && host.budget() != nullptr) refusal = host.budget()->error();
  } catch (const std::bad_alloc&) {
    if (!request.replies) throw;  // a command may be half done
    refusal = kAllocationFailed;
  }
  if (!done) {
    reply.out().Truncate(std::min(request.reply_begin, reply.out().size()));
    reply.Error(refusal.empty() ? fmt::format("ERR Error running script {}, {}", name, error)
                                : LackOfMemory(name, refusal));
    request.outcome = {.error = true};
  }
  if (debugger) console->End(debugger->TakeLines());
  return request.outcome;
}

}  // namespace norn::script
