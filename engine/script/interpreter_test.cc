// Scripts as clients of EVAL see them.

#include "engine/script/interpreter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/fiber/fiber_set.h"
#include "engine/script/testing.h"

namespace norn {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class EvalTest : public ::testing::Test {
 protected:
  std::string Run(std::string_view body, const EvalRequest& request = {}) {
    return Eval(interpreter_, host_, body, request);
  }
  std::string Run3(std::string_view body) { return Run(body, {.resp = Resp::k3}); }

  Interpreter interpreter_;
  FakeHost host_;
};

struct Conversion {
  const char* result;
  const char* resp2;
  const char* resp3;
};

TEST_F(EvalTest, ResultsBecomeReplies) {
  constexpr Conversion kConversions[] = {
      {"nil", "$-1", "_"},
      {"'a'", "$1 a", "$1 a"},
      {"3.99", ":3", ":3"},
      {"-3.99", ":-3", ":-3"},
      {"1e300", ":-9223372036854775808", ":-9223372036854775808"},
      {"true", ":1", ":1"},
      {"false", "$-1", "_"},
      {"{1, 'b', {}}", "*3 :1 $1 b *0", "*3 :1 $1 b *0"},
      {"{1, nil, 3}", "*1 :1", "*1 :1"},
      {"{ok = 'fine'}", "+fine", "+fine"},
      {"{ok = 'a\\r\\nb'}", "+a  b", "+a  b"},
      {"{err = 'MY error'}", "-MY error", "-MY error"},
      {"{double = 0.5}", "$3 0.5", ",0.5"},
      {"{big_number = '123'}", "$3 123", "(123"},
      {"{verbatim_string = {format = 'txt', string = 'ab'}}", "$2 ab", "=6 txt:ab"},
      {"{map = {a = 1}}", "*2 $1 a :1", "%1 $1 a :1"},
      {"{set = {a = true}}", "*1 $1 a", "~1 $1 a"},
      {"redis.call", "$-1", "_"},
      {"_G", "*0", "*0"},
  };
  for (const Conversion& row : kConversions) {
    const std::string body = std::string("return ") + row.result;
    EXPECT_EQ(Run(body), row.resp2) << body;
    EXPECT_EQ(Run3(body), row.resp3) << body;
  }
  EXPECT_EQ(Run3("redis.setresp(3) return {true, false}"), "*2 #t #f");
}

TEST_F(EvalTest, RepliesBecomeValues) {
  constexpr std::pair<const char*, const char*> kReplies[] = {
      {"$1\r\na\r\n", "string a"},
      {"$-1\r\n", "boolean false"},
      {"*-1\r\n", "boolean false"},
      {"_\r\n", "nil nil"},
      {":-12\r\n", "number -12"},
      {"+OK\r\n", "ok string OK"},
      {"-WRONGTYPE no\r\n", "err string WRONGTYPE no"},
      {"#t\r\n", "boolean true"},
      {",1.5\r\n", "double number 1.5"},
      {",-inf\r\n", "double number -inf"},
      {"(123\r\n", "big_number string 123"},
      {"*2\r\n:1\r\n*1\r\n$1\r\nx\r\n", "2 table"},
      {"%1\r\n$1\r\na\r\n:7\r\n", "map a number 7"},
      {"~1\r\n$1\r\na\r\n", "set a boolean true"},
      {"=7\r\ntxt:abc\r\n", "verbatim_string string abc"},
      {"|1\r\n+a\r\n+b\r\n:5\r\n", "number 5"},
  };
  constexpr std::string_view kShow =
      "local r = redis.pcall('x') local function show(v) return type(v) .. ' ' .. tostring(v) end "
      "if type(r) ~= 'table' then return show(r) end "
      "for _, k in ipairs{'ok', 'err', 'double', 'big_number'} do if r[k] then return k .. ' ' .. "
      "show(r[k]) end end "
      "for _, k in ipairs{'map', 'set'} do if r[k] then return k .. ' a ' .. show(r[k].a) end end "
      "if r.verbatim_string then return 'verbatim_string ' .. show(r.verbatim_string.string) end "
      "return #r .. ' ' .. type(r[2])";
  for (const auto& [reply, value] : kReplies) {
    host_.replies["x"] = reply;
    const std::string size = std::to_string(std::string_view(value).size());
    EXPECT_EQ(Run(kShow), "$" + size + " " + value) << reply;
  }
}

TEST_F(EvalTest, ArgumentsReachTheCommandAsTheyAre) {
  host_.replies["a k 1 0.1 1e+100 9007199254740992 -5"] = "+OK\r\n";
  EXPECT_EQ(Run("return redis.call('a', KEYS[1], ARGV[1], 0.1, 1e100, 2^53, -5)", {{"k"}, {"1"}}),
            "+OK");
  EXPECT_EQ(host_.last_resp, Resp::k2);
  EXPECT_EQ(Run("redis.setresp(3) return redis.call('ping')"), "+PONG");
  EXPECT_EQ(host_.last_resp, Resp::k3);
  EXPECT_EQ(Run("return redis.call('ping')"), "+PONG");
  EXPECT_EQ(host_.last_resp, Resp::k2) << "each script begins with RESP2";
}

TEST_F(EvalTest, TextBecomesTheNumberThatItSays) {
  constexpr std::pair<const char*, const char*> kTexts[] = {
      {"12", "12"},
      {"-7", "-7"},
      {"007", "7"},
      {"-0", "-0"},
      {"999999999999999", "999999999999999"},
      {"-9007199254740993", "-9007199254740992"},
      {"123456789012345678901234567890", "1.2345678901235e+29"},
      {" 5 ", "5"},
      {"+4", "4"},
      {"1.5", "1.5"},
      {"1e3", "1000"},
      {"0x10", "16"},
      {"", "nil"},
      {"-", "nil"},
      {"--1", "nil"},
      {"5x", "nil"},
      {"5 6", "nil"},
  };
  for (const auto& [text, number] : kTexts) {
    EXPECT_EQ(Run("local n = tonumber(ARGV[1]) if n and n % 1 == 0 and math.abs(n) < 2^60 and n ~= "
                  "0 then return string.format('%.0f', n) end return tostring(n)",
                  {{}, {text}}),
              "$" + std::to_string(std::string_view(number).size()) + " " + number)
        << text;
  }
}

TEST_F(EvalTest, ErrorsNameScriptAndLine) {
  constexpr std::pair<const char*, const char*> kErrors[] = {
      {"error('boom')",
       "-ERR user_script:1: boom script: 82903a0434f1503e152f89c03c9acd881a0e8150, on "
       "@user_script:1."},
      {"error({err='MY thing'})",
       "-MY thing script: 93d8b901ec4b7fd324068674dd9d7b37abbba276, on @user_script:1."},
      {"error()", "-ERR nil script: aca90d914519fdb9825352bdc0befb59f7c8510f, on @user_script:1."},
      {"return x x",
       "-ERR Error compiling script (new function): user_script:1: '<eof>' expected near 'x'"},
      {"#!lua flags=no-writes\nfoo()",
       "-ERR user_script:2: Script attempted to access nonexistent global variable 'foo' script: "
       "1f7a1c5d6ba4ef4d5fb2cdd5d2f7d1ee0bb2e1a1, on @user_script:2."},
  };
  for (const auto& [body, error] : kErrors) {
    const std::string_view text = error;
    const size_t sha = text.find("script: 1f7a");  // of the last row only the rest is fixed
    if (sha == std::string_view::npos) {
      EXPECT_EQ(Run(body), text);
    } else {
      EXPECT_THAT(Run(body), StartsWith(std::string(text.substr(0, sha))));
    }
  }
  EXPECT_THAT(Run("error({})"), StartsWith("-ERR unknown error script: "));
}

TEST_F(EvalTest, ErrorsOfCommandsAreRaisedOrReturnedAndSayThatTheyWereCounted) {
  EXPECT_THAT(Run("return redis.call('nosuch')"),
              StartsWith("-ERR Unknown command called from script script: "));
  EXPECT_EQ(Run("return redis.pcall('nosuch')"), "-ERR Unknown command called from script");
  EXPECT_EQ(Run("return {pcall(redis.call, 'nosuch')}"),
            "*2 $-1 $38 ERR Unknown command called from script");

  ByteBuffer out;
  ReplyWriter reply(out, Resp::k2);
  EXPECT_TRUE(
      interpreter_.Run(*ParseScript("redis.call('nosuch')"), {}, host_, reply).error_was_counted);
  EXPECT_TRUE(interpreter_.Run(*ParseScript("return redis.pcall('nosuch')"), {}, host_, reply)
                  .error_was_counted);
  EXPECT_FALSE(interpreter_.Run(*ParseScript("error('mine')"), {}, host_, reply).error_was_counted);
}

TEST_F(EvalTest, TheOtherFunctionsReachTheHost) {
  EXPECT_EQ(Run("redis.log(redis.LOG_WARNING, 'a', 1) redis.set_repl(redis.REPL_AOF)"), "$-1");
  EXPECT_THAT(host_.logged, ElementsAre("3 a 1"));
  EXPECT_EQ(host_.propagation, "10");
  EXPECT_EQ(Run("return {redis.acl_check_cmd('get', 'a'), redis.acl_check_cmd('set', 'a')}"),
            "*2 :1 $-1");
  EXPECT_THAT(Run("redis.acl_check_cmd('x')"),
              StartsWith("-ERR Invalid command passed to server.acl_check_cmd()"));
  EXPECT_EQ(Run("local from = os.clock() return (os.clock() - from) * 1000"), ":1");
  EXPECT_EQ(Run("return {redis.sha1hex(''), server.REDIS_VERSION_NUM == 0x00070204}"),
            "*2 $40 da39a3ee5e6b4b0d3255bfef95601890afd80709 :1");
}

TEST_F(EvalTest, RandomNumbersFollowTheSeed) {
  // What redis-server answers.
  EXPECT_EQ(Run("math.randomseed(42) return {tostring(math.random()), math.random(5), "
                "math.random(10, 20)}"),
            "*3 $16 0.74452500033403 :2 :11");
  const std::string first = Run("return tostring(math.random())");
  EXPECT_NE(Run("return tostring(math.random())"), first);
  Interpreter again;
  EXPECT_EQ(Eval(again, host_, "math.randomseed(1)"), "$-1");
  EXPECT_EQ(Eval(again, host_, "return tostring(math.random())"), first)
      << "a seed is that of its script";
  Interpreter other({.random_seed = 1});
  EXPECT_NE(Eval(other, host_, "return tostring(math.random())"), first);
}

TEST_F(EvalTest, KillEndsAScriptThatCatchesErrors) {
  host_.kill_at = 3;
  EXPECT_THAT(Run("while true do pcall(function() while true do end end) end"),
              StartsWith("-ERR Script killed by user with SCRIPT KILL. script: "));
  EXPECT_EQ(host_.interrupts, 3);
  host_.interrupts = 0;
  EXPECT_THAT(Run("local f f = function() while true do pcall(coroutine.wrap(f)) end end f()"),
              StartsWith("-ERR Script killed by user"));
  host_.interrupts = 0;
  EXPECT_THAT(
      Run("while true do xpcall(function() while true do end end, function() return 1 end) end"),
      StartsWith("-ERR Script killed by user"));
  host_.interrupts = 0;
  EXPECT_EQ(Run("return 1"), ":1") << "the next script lives";
}

TEST_F(EvalTest, WhatTheHostThrowsEndsTheScriptAndArrives) {
  struct Stop {};
  host_.on_call = [] { throw Stop(); };
  EXPECT_THROW(Run("while true do pcall(redis.call, 'ping') end"), Stop);
  host_.on_call = nullptr;
  EXPECT_EQ(Run("return redis.call('ping')"), "+PONG");
}

TEST_F(EvalTest, MemoryHasALimitThatLeavesOtherScriptsAlone) {
  Interpreter small({.memory_bytes_max = 4 << 20});
  for (const char* const greedy :
       {"local t = {} for i = 1, 1e9 do t[i] = {i} end", "return ('x'):rep(1e8)",
        "local s = 'x' while true do s = s .. s end",
        "local s, t = ('x'):rep(1e6), {} for i = 1, 99 do t[i] = s end return cjson.encode(t)",
        "local t = {1} for i = 1, 30 do t = {t, t, t} end return cjson.encode(t)",
        "local t = {1} for i = 1, 14 do t = {t, t, t, t, t} end return cmsgpack.pack(t)"}) {
    EXPECT_THAT(Eval(small, host_, greedy), HasSubstr("not enough memory")) << greedy;
    EXPECT_EQ(Eval(small, host_, "return #('x'):rep(1e6)"), ":1000000") << "after " << greedy;
  }
}

TEST_F(EvalTest, DeepNestingIsAnErrorAndNoCrash) {
  constexpr std::pair<const char*, const char*> kDeep[] = {
      {"local function f() return f() + 1 end return f()", "stack overflow"},
      {"local function f() return (('x'):gsub('x', f)) end return f()", "C stack overflow"},
      {"local function f() table.sort({1, 2, 3}, f) end f()", "C stack overflow"},
      {"local function f() return coroutine.wrap(f)() end return f()", "C stack overflow"},
      {"return ('a'):rep(1e5):find(('a?'):rep(1e5))", "pattern too complex"},
      {"return assert(loadstring('return ' .. ('('):rep(1e4)))", "too many"},
      {"cjson.decode_max_depth(1e9) return cjson.decode(('['):rep(1e5))",
       "too many nested data structures"},
      {"local t = {} for i = 1, 1e5 do t = {t} end cjson.encode_max_depth(1e9) return "
       "cjson.encode(t)",
       "excessive nesting"},
      {"return cmsgpack.unpack(('\\145'):rep(1e5))", "too many return values"},
      {"return {unpack({}, 0, 2^31 - 1)}", "too many results to unpack"},
  };
  for (const auto& [body, error] : kDeep) EXPECT_THAT(Run(body), HasSubstr(error)) << body;
  EXPECT_THAT(Run("local t = {} for i = 1, 1e5 do t = {t} end return t"),
              HasSubstr("-ERR reached lua stack limit"));
}

TEST_F(EvalTest, APlainSearchIsNoPattern) {
  EXPECT_THAT(Run("return (('b' .. ('-'):rep(1001)):find(('-'):rep(1001), 1, true))"),
              HasSubstr(":2"));
  EXPECT_THAT(Run("return ('b'):gsub(('-'):rep(1001), '', 1)"), HasSubstr("pattern too complex"));
}

TEST_F(EvalTest, TwoInterpretersIterateAlike) {
  constexpr std::string_view kOrder =
      "local t, s = {}, {} for i = 1, 100 do t[{}] = i t[function() return i end] = -i "
      "t[tostring(i)] = i end "
      "t[coroutine.create(function() end)] = 0 "
      "for k, v in pairs(t) do s[#s + 1] = tostring(v) .. tostring(k) end return table.concat(s, ' "
      "')";
  const std::vector<char> between(12345);  // moves what malloc gives
  Interpreter other;
  const std::string order = Run(kOrder);
  EXPECT_THAT(order, HasSubstr("table: 0x"));
  EXPECT_EQ(Eval(other, host_, kOrder), order);
}

TEST_F(EvalTest, AParkedScriptFindsItsGlobalsAgain) {
  FiberSet fibers(size_t{64} << 10);
  FakeHost parking;
  parking.on_call = [&] { fibers.Yield(); };
  parking.on_interrupt = [&] { fibers.Yield(); };
  std::vector<std::string> replies;
  std::function<void(std::string_view)> run = [&](std::string_view key) {
    replies.push_back(Eval(interpreter_, parking,
                           "math.randomseed(7) local a, t = math.random(), KEYS redis.call('ping') "
                           "for i = 1, 3e5 do end math.randomseed(7) "
                           "return {KEYS[1], ARGV[1], t == KEYS, a == math.random()}",
                           {{key}, {key}}));
  };
  const auto spawn = [&](std::string_view key) {
    struct Start {
      std::function<void(std::string_view)>* body;
      std::string_view key;
    };
    fibers.Spawn(
        [](void* argument) {
          const std::unique_ptr<Start> start(static_cast<Start*>(argument));
          (*start->body)(start->key);
        },
        [](void* argument) { delete static_cast<Start*>(argument); }, new Start{&run, key});
  };
  for (const std::string_view key : {"a", "b", "c"}) spawn(key);
  while (fibers.HasReady()) fibers.RunOne();
  EXPECT_THAT(replies,
              ElementsAre("*4 $1 a $1 a :1 :1", "*4 $1 b $1 b :1 :1", "*4 $1 c $1 c :1 :1"));
}

TEST_F(EvalTest, AResetForgetsAndRunsUnderWayGoOn) {
  host_.on_call = [&] { interpreter_.ResetScripts(); };
  EXPECT_EQ(Run("redis.call('ping') return KEYS[1]", {{"k"}}), "$1 k");
  EXPECT_EQ(interpreter_.memory().eval_bytes, 0u);
  host_.on_call = nullptr;
  EXPECT_EQ(Run("return 1"), ":1");
  EXPECT_GT(interpreter_.memory().eval_bytes, 0u);
}

TEST_F(EvalTest, ScriptsThatNobodyHoldsAreForgotten) {
  for (int i = 0; i < 10000; ++i) Run("return " + std::to_string(i));
  EXPECT_LT(interpreter_.memory().eval_bytes, size_t{200} << 10);
}

}  // namespace
}  // namespace norn
