#include "engine/exec/partition/script_keys.h"

#include <gtest/gtest.h>

#include <string>

namespace norn {
namespace {

TEST(ScriptKeys, UsualScriptsNameOnlyWhatTheyDeclare) {
  for (const std::string_view script : {
           "return redis.call('get', KEYS[1])",
           "if redis.call(\"get\", KEYS[1]) == ARGV[1] then return redis.call(\"del\", KEYS[1]) "
           "else "
           "return 0 end",
           "local key, now = KEYS[1], ARGV[1]\nlocal n = redis.call('incr', key) if n == 1 then "
           "redis.call('pexpire', key, now) end return n",
           "#!lua flags=no-writes\nreturn server.pcall('HGETALL', KEYS[ARGV[1] + 1])",
           "return redis.call('del', unpack(KEYS))",
           "for i = 1, #KEYS do redis.call('set', KEYS[i], ARGV[i]) end",
           "redis.call('zunionstore', KEYS[1], 2, KEYS[2], KEYS[3])",
           "redis.call('hset', KEYS[1], unpack(ARGV)) -- redis.call('get', 'x')",
           "local t = {a = KEYS[1]} return redis.call('time')[1] .. t.a",
           "redis.call('publish', KEYS[2], ARGV[1])",
           "return redis.call('object', 'encoding', KEYS[1])",
           "local v = redis.call('get', KEYS[1])\nlocal k = KEYS[2]\nif v then redis.call('set', "
           "k, v) "
           "end return v",
           "return redis.error_reply('no')",
       }) {
    EXPECT_TRUE(NamesDeclaredKeysOnly(script)) << script;
  }
}

TEST(ScriptKeys, OtherKeysAreFound) {
  for (const std::string_view script : {
           "return redis.call('get', 'x')",
           "return redis.call('get', KEYS[1] .. ':x')",
           "return redis.call('get', ARGV[1])",
           "local key = KEYS[1] .. ':x' return redis.call('get', key)",
           "local key = KEYS[1] key = 'x' return redis.call('get', key)",
           "local key = KEYS[1] local function f(key) return redis.call('get', key) end",
           "local key = KEYS[1] for _, key in ipairs(ARGV) do redis.call('get', key) end",
           "local a, key = KEYS[1], KEYS[2] a, key = 1, 'x' return redis.call('get', key)",
           "KEYS[1] = 'x' return redis.call('get', KEYS[1])",
           "local k = KEYS k[1] = 'x' return redis.call('get', KEYS[1])",
           "table.insert(KEYS, 'x') return redis.call('get', KEYS[1])",
           "local call = redis.call return call('get', 'x')",
           "local r = redis return r.call('get', 'x')",
           "return redis['call']('get', 'x')",
           "return _G.redis.call('get', 'x')",
           "return loadstring(ARGV[1])()",
           "return redis.call(ARGV[1], KEYS[1])",
           "return redis.call(unpack(ARGV))",
           "return redis.call('mget', KEYS[1], unpack(ARGV))",
           "return redis.call('mset', KEYS[1], 1, 'x', 2)",
           "return redis.call('zunionstore', KEYS[1], ARGV[1], KEYS[2], 'x')",
           "return redis.call('sort', KEYS[1], 'by', 'w_*')",
           "return redis.call('keys', '*')",
           "return redis.call('flushall')",
           "redis.call('publish', 'news', ARGV[1])",
       }) {
    EXPECT_FALSE(NamesDeclaredKeysOnly(script)) << script;
  }
}

TEST(ScriptKeys, FunctionsHaveTheirKeysAsAParameter) {
  const std::string head = "#!lua name=lib\n";
  EXPECT_TRUE(LibraryNamesDeclaredKeysOnly(
      head +
      "redis.register_function('f', function(keys, args) return redis.call('get', keys[1]) end)"));
  EXPECT_TRUE(LibraryNamesDeclaredKeysOnly(
      head +
      "local function f(keys, args) local k = keys[1] return redis.call('incr', k) end\n"
      "redis.register_function{function_name='f', callback=f, flags={'allow-oom'}}\n"
      "redis.register_function('one', function() return 1 end)"));
  EXPECT_FALSE(LibraryNamesDeclaredKeysOnly(
      head +
      "redis.register_function('f', function(keys, args) return redis.call('get', args[1]) end)"));
  EXPECT_FALSE(LibraryNamesDeclaredKeysOnly(
      head +
      "local function f(keys) return redis.call('get', keys[1]) end\n"
      "redis.register_function('f', function(keys, args) return f(args) end)"));
  EXPECT_FALSE(
      LibraryNamesDeclaredKeysOnly(head +
                                   "local function f(keys) return redis.call('get', keys[1]) end\n"
                                   "redis.register_function('f', f) redis.register_function('g', "
                                   "function() return f({'x'}) end)"));
}

}  // namespace
}  // namespace norn
