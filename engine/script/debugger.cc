#include "engine/script/debugger.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/script/vm.h"

namespace norn::script {
namespace {

// A script that runs so long without a stop may never end.
constexpr Duration kPatience = Duration::Seconds(5);
constexpr size_t kBytesMaxLeast = 60;
constexpr size_t kBreakpointsMax = 64;
constexpr size_t kWordsShown = 10;
constexpr int kDepthMax = LUA_MINSTACK / 2;
constexpr int64_t kContext = 5;
// A protected call stands between the debugger and the script.
constexpr int kScriptLevel = 1;

// Its first letter, or all of it.
bool Is(std::string_view word, char letter, std::string_view name) {
  return WordIs(word, {&letter, 1}) || WordIs(word, name);
}

int64_t NumberIn(std::string_view word) { return ParseInt64(word).value_or(0); }

// The error on top of the stack, which may be a table as redis.call raises it.
std::string_view ErrorText(lua_State* lua) {
  if (lua_istable(lua, -1)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
  }
  return lua_isstring(lua, -1) != 0 ? ToView(lua, -1) : "unknown error";
}

}  // namespace

Debugger::Debugger(std::string_view source, DebugConsole& console) : console_(console) {
  while (source.ends_with('\n') || source.ends_with('\r')) source.remove_suffix(1);
  for (;;) {
    const size_t end = source.find('\n');
    source_.emplace_back(source.substr(0, end));
    if (end == std::string_view::npos) break;
    source.remove_prefix(end + 1);
  }
}

// ---- when it stops ----

void DebugHook(lua_State* lua, lua_Debug* where) {
  if (where->event == LUA_HOOKCOUNT) Interrupt(lua, where);
  Run& run = *Vm::Of(lua).current();
  if (run.ended_by_force) EndByForce(lua, run);
  run.debugger->OnHook(lua, run, where);
}

void Debugger::OnHook(lua_State* lua, Run& run, lua_Debug* where) {
  const bool counted = where->event == LUA_HOOKCOUNT;
  lua_getinfo(lua, "Sl", where);
  if (std::strstr(where->short_src, "user_script") == nullptr) return;
  line_ = where->currentline;
  const bool at_breakpoint = stop_next_ || breakpoints_.contains(line_);
  const bool slow = counted && !step_ && run.host->ProcessorTime() - since_ > kPatience;
  if (counted ? !slow : !step_ && !at_breakpoint) return;
  const char* const reason = slow            ? "timeout reached, infinite loop?"
                             : stop_next_    ? "server.breakpoint() called"
                             : at_breakpoint ? "break point"
                                             : "step over";
  step_ = stop_next_ = false;
  Say(fmt::format("* Stopped at {}, stop reason = {}", line_, reason));
  ShowLine(line_);
  if (!Converse(lua, run) && slow) {
    run.ended_by_force = true;
    EndByForce(lua, run);
  }
  since_ = run.host->ProcessorTime();
}

bool Debugger::Converse(lua_State* lua, Run& run) {
  for (;;) {
    AskHost(lua, run, [this] { words_ = console_.Ask(std::exchange(lines_, {})); });
    if (words_.empty()) {  // it runs to its end
      breakpoints_.clear();
      return false;
    }
    const Next next = Obey(lua);
    if (next == Next::kRun) return true;
    if (next == Next::kAsk) continue;
    luaL_checkstack(lua, 4, "error");
    lua_createtable(lua, 0, 1);
    lua_pushliteral(lua, "ERR script aborted for user request");
    lua_setfield(lua, -2, "err");
    lua_error(lua);
  }
}

// ---- what the client may say ----

Debugger::Next Debugger::Obey(lua_State* lua) {
  const std::string_view verb = words_[0];
  const bool alone = words_.size() == 1;
  if (Is(verb, 's', "step") || Is(verb, 'n', "next")) {
    step_ = true;
    return Next::kRun;
  }
  if (Is(verb, 'c', "continue")) return Next::kRun;
  if (Is(verb, 'a', "abort")) return Next::kAbort;
  if (Is(verb, 'h', "help")) {
    Help();
  } else if (Is(verb, 't', "trace")) {
    Protected(lua, &Debugger::Trace);
  } else if (Is(verb, 'm', "maxlen")) {
    SetMaxBytes(words_);
  } else if (Is(verb, 'b', "break")) {
    Break(words_);
  } else if (Is(verb, 'e', "eval") && !alone) {
    Protected(lua, &Debugger::Evaluate);
  } else if (Is(verb, 'p', "print")) {
    Protected(lua, alone ? &Debugger::PrintAll : &Debugger::Print);
  } else if (Is(verb, 'l', "list")) {
    const int64_t around = alone ? 0 : NumberIn(words_[1]);
    List(around > 0 ? around : line_, words_.size() > 2 ? NumberIn(words_[2]) : kContext);
  } else if (Is(verb, 'w', "whole")) {
    List(1, INT32_MAX);
  } else if (!alone &&
             (Is(verb, 'r', "redis") || Is(verb, 'v', "valkey") || WordIs(verb, "server"))) {
    Protected(lua, &Debugger::CallServer);
  } else {
    Say("<error> Unknown debugger command or wrong number of arguments.");
  }
  return Next::kAsk;
}

void Debugger::Help() {
  for (const std::string_view line : {
           "Lua debugger help:",
           "[h]elp               This list.",
           "[s]tep               Run the current line and stop at the next. Also [n]ext.",
           "[c]ontinue           Run until the next breakpoint.",
           "[l]ist [line] [ctx]  Show [ctx] lines around [line], or around the current one.",
           "[w]hole              Show the whole source.",
           "[p]rint              Show all local variables.",
           "[p]rint <var>        Show a variable, KEYS or ARGV.",
           "[b]reak              Show the breakpoints.",
           "[b]reak <line>       Set a breakpoint; -<line> removes it, 0 removes all.",
           "[t]race              Show where the script is, from call to call.",
           "[e]val <code>        Run some Lua code, outside of the script's functions.",
           "[v]alkey <cmd>       Run a command. Also [r]edis.",
           "[m]axlen [len]       Cut what is shown off behind [len] bytes; 0: never.",
           "[a]bort              End the script. After SCRIPT DEBUG SYNC its writes stay.",
           "",
           "In the script:",
           "server.debug(...)    Show values here.",
           "server.breakpoint()  Stop at the next line.",
       }) {
    Say(std::string(line));
  }
}

void Debugger::ShowLine(int64_t number) {
  const bool is_there = number > 0 && number <= static_cast<int64_t>(source_.size());
  Say(fmt::format(
      "{}{}{:<3} {}", number == line_ ? "->" : "  ", breakpoints_.contains(number) ? '#' : ' ',
      number,
      is_there ? source_[static_cast<size_t>(number - 1)] : "<out of range source code line>"));
}

void Debugger::List(int64_t around, int64_t context) {
  for (int64_t number = 1; number <= static_cast<int64_t>(source_.size()); ++number) {
    if (std::abs(around - number) <= context) ShowLine(number);
  }
}

void Debugger::Break(Words words) {
  if (words.size() == 1) {
    if (breakpoints_.empty()) return Say("No breakpoints set. Use 'b <line>' to add one.");
    Say(fmt::format("{} breakpoints set:", breakpoints_.size()));
    for (const int64_t line : breakpoints_) ShowLine(line);
    return;
  }
  for (const std::string& word : words.subspan(1)) {
    const std::optional<int64_t> line = ParseInt64(word);
    if (!line) {
      Say(fmt::format("Invalid argument:'{}'", word));
    } else if (*line == 0) {
      breakpoints_.clear();
      Say("All breakpoints removed.");
    } else if (*line < 0) {
      Say(breakpoints_.erase(-*line) != 0 ? "Breakpoint removed."
                                          : "No breakpoint in the specified line.");
    } else {
      SetBreakpoint(*line);
    }
  }
}

void Debugger::SetBreakpoint(int64_t line) {
  if (breakpoints_.size() == kBreakpointsMax) return Say("Too many breakpoints set.");
  if (line > static_cast<int64_t>(source_.size())) return Say("Wrong line number.");
  breakpoints_.insert(line);
  List(line, 1);
}

void Debugger::SetMaxBytes(Words words) {
  if (words.size() == 2) {
    const auto wanted = static_cast<size_t>(std::max<int64_t>(NumberIn(words[1]), 0));
    bytes_max_ = wanted == 0 ? 0 : std::max(wanted, kBytesMaxLeast);
    hinted_ = true;
  }
  Say(bytes_max_ == 0 ? "<value> replies are unlimited."
                      : fmt::format("<value> replies are truncated at {} bytes.", bytes_max_));
}

// ---- values ----

void Debugger::SayTrimmed() {
  const bool trimmed = bytes_max_ != 0 && text_.size() > bytes_max_;
  if (trimmed) text_.replace(bytes_max_, std::string::npos, " ...");
  Say(std::exchange(text_, {}));
  if (!trimmed || std::exchange(hinted_, true)) return;
  Say("<hint> The above reply was trimmed. Use 'maxlen 0' to disable trimming.");
}

struct ProtectedBody {
  Debugger* debugger;
  void (Debugger::*body)(lua_State* lua);
};

void Debugger::Protected(lua_State* lua, void (Debugger::*body)(lua_State* lua)) {
  ProtectedBody task{this, body};
  text_.clear();
  const auto run = [](lua_State* inner) {
    const ProtectedBody& of = *static_cast<ProtectedBody*>(lua_touserdata(inner, 1));
    lua_settop(inner, 0);
    (of.debugger->*of.body)(inner);
    return 0;
  };
  if (lua_checkstack(lua, LUA_MINSTACK) == 0) return Say("<error> stack overflow");
  if (lua_cpcall(lua, run, &task) == 0) return;
  const int top = lua_gettop(lua) - 1;
  Say(fmt::format("<error> {}", ErrorText(lua)));
  lua_settop(lua, top);
}

void Debugger::AppendValue(lua_State* lua, int index, int depth) {
  luaL_checkstack(lua, 6, "value");
  switch (lua_type(lua, index)) {
    case LUA_TSTRING:
      text_ += QuoteWord(ToView(lua, index));
      return;
    case LUA_TBOOLEAN:
      text_ += lua_toboolean(lua, index) != 0 ? "true" : "false";
      return;
    case LUA_TNUMBER:
      fmt::format_to(std::back_inserter(text_), "{:g}", lua_tonumber(lua, index));
      return;
    case LUA_TNIL:
      text_ += "nil";
      return;
    case LUA_TTABLE:
      return AppendTable(lua, index, depth);
    default:
      // Without its address: that would be another one each time.
      text_ += '"';
      text_ += lua_typename(lua, lua_type(lua, index));
      text_ += '"';
  }
}

void Debugger::AppendTable(lua_State* lua, int index, int depth) {
  if (depth == kDepthMax) {
    text_ += "<max recursion level reached! Nested table?>";
    return;
  }
  const int table = index > 0 ? index : lua_gettop(lua) + 1 + index;
  lua_Number expected = 0;
  bool is_array = true;
  for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_pop(lua, 1)) {
    is_array &= lua_type(lua, -2) == LUA_TNUMBER && lua_tonumber(lua, -2) == ++expected;
  }
  text_ += '{';
  bool first = true;
  for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_pop(lua, 1)) {
    if (!std::exchange(first, false)) text_ += "; ";
    if (!is_array) {
      text_ += '[';
      AppendValue(lua, -2, depth + 1);
      text_ += "]=";
    }
    AppendValue(lua, -1, depth + 1);
  }
  text_ += '}';
}

void Debugger::Print(lua_State* lua) {
  text_ = "<value> ";
  lua_Debug frame;
  for (int level = kScriptLevel; lua_getstack(lua, level, &frame) != 0; ++level) {
    const char* name = nullptr;
    for (int i = 1; (name = lua_getlocal(lua, &frame, i)) != nullptr; ++i, lua_pop(lua, 1)) {
      if (words_[1] != name) continue;
      AppendValue(lua, -1, 0);
      return SayTrimmed();
    }
  }
  if (words_[1] != "KEYS" && words_[1] != "ARGV") return Say("No such variable.");
  lua_getfield(lua, LUA_GLOBALSINDEX, words_[1].c_str());
  AppendValue(lua, -1, 0);
  SayTrimmed();
}

void Debugger::PrintAll(lua_State* lua) {
  lua_Debug frame;
  bool any = false;
  if (lua_getstack(lua, kScriptLevel, &frame) != 0) {
    const char* name = nullptr;
    for (int i = 1; (name = lua_getlocal(lua, &frame, i)) != nullptr; ++i, lua_pop(lua, 1)) {
      if (std::strstr(name, "(*temporary)") != nullptr) continue;
      text_ = "<value> ";
      text_ += name;
      text_ += " = ";
      AppendValue(lua, -1, 0);
      SayTrimmed();
      any = true;
    }
  }
  if (!any) Say("No local variables in the current context.");
}

void Debugger::Evaluate(lua_State* lua) {
  code_ = "return";
  for (size_t i = 1; i < words_.size(); ++i) code_ += " " + words_[i];
  // As an expression first, then as a statement.
  constexpr size_t kReturnBytes = 7;
  const bool compiles = luaL_loadbuffer(lua, code_.data(), code_.size(), "@ldb_eval") == 0 ||
                        luaL_loadbuffer(lua, code_.data() + kReturnBytes,
                                        code_.size() - kReturnBytes, "@ldb_eval") == 0;
  if (!compiles || lua_pcall(lua, 0, 1, 0) != 0) lua_error(lua);
  text_ = "<retval> ";
  AppendValue(lua, -1, 0);
  SayTrimmed();
}

void Debugger::CallServer(lua_State* lua) {
  luaL_checkstack(lua, static_cast<int>(words_.size()) + 4, "words");
  lua_getfield(lua, LUA_GLOBALSINDEX, "server");
  lua_getfield(lua, -1, "pcall");
  for (size_t i = 1; i < words_.size(); ++i) Push(lua, words_[i]);
  step_ = true;  // so that the command and its reply are shown
  const int status = lua_pcall(lua, static_cast<int>(words_.size()) - 1, 1, 0);
  step_ = false;
  if (status != 0) lua_error(lua);
}

void Debugger::Trace(lua_State* lua) {
  lua_Debug frame;
  for (int level = kScriptLevel; lua_getstack(lua, level, &frame) != 0; ++level) {
    lua_getinfo(lua, "Snl", &frame);
    if (std::strstr(frame.short_src, "user_script") == nullptr) continue;
    text_ = level == kScriptLevel ? "In " : "From ";
    text_ += frame.name != nullptr ? frame.name : "top level";
    text_ += ':';
    Say(std::exchange(text_, {}));
    ShowLine(frame.currentline);
  }
}

void Debugger::ShowArguments(lua_State* lua) {
  text_ = "<debug> line ";
  text_ += std::to_string(line_);
  text_ += ": ";
  const int count = lua_gettop(lua);
  for (int i = 1; i <= count; ++i) {
    if (i > 1) text_ += ", ";
    AppendValue(lua, i, 0);
  }
  Say(std::exchange(text_, {}));
}

// ---- commands ----

void Debugger::OnCall(std::span<const std::string_view> words) {
  if (!step_) return;
  std::string line = "<redis>";
  for (size_t i = 0; i < std::min(words.size(), kWordsShown); ++i)
    line.append(" ").append(words[i]);
  if (words.size() > kWordsShown) {
    line += fmt::format(" ... ({} more)", words.size() - kWordsShown);
  }
  Say(std::move(line));
}

void Debugger::OnReply(std::string_view reply) {
  if (!step_ || reply.empty()) return;
  text_ = "<reply> ";
  AppendReply(reply.data());
  SayTrimmed();
}

// One whole reply from `at` on; returns where it ends.
const char* Debugger::AppendReply(const char* at) {
  const char* const line_end = std::strchr(at, '\r');
  const std::string_view line(at + 1, static_cast<size_t>(line_end - at - 1));
  const char* next = line_end + 2;
  const auto elements = [&](std::string_view open, std::string_view close, int64_t count) {
    text_ += open;
    for (int64_t i = 0; i < count; ++i) {
      if (i > 0) text_ += ',';
      next = AppendReply(next);
    }
    text_ += close;
  };
  switch (*at) {
    case '$':
    case '=':
    case '*': {
      const int64_t size = ParseInt64(line).value_or(-1);
      if (size < 0) {
        text_ += "NULL";
      } else if (*at == '*') {
        elements("[", "]", size);
      } else {
        text_ += QuoteWord({next, static_cast<size_t>(size)});
        next += size + 2;
      }
      return next;
    }
    case '~':
      elements("~(", ")", ParseInt64(line).value_or(0));
      return next;
    case '%':
      text_ += '{';
      for (int64_t i = ParseInt64(line).value_or(0); i > 0; --i) {
        next = AppendReply(next);
        text_ += " => ";
        next = AppendReply(next);
        if (i > 1) text_ += ',';
      }
      text_ += '}';
      return next;
    case '_':
      text_ += "(null)";
      return next;
    case '#':
      text_ += line == "t" ? "#true" : "#false";
      return next;
    case ',':
      text_ += "(double) ";
      text_ += line;
      return next;
    case '+':
    case '-':
      text_ += QuoteWord({at, line.size() + 1});
      return next;
    default:
      text_ += line;
      return next;
  }
}

}  // namespace norn::script
