#include "engine/command/effect_testing.h"

namespace norn {
namespace {

TEST_F(EffectTest, JsonDocuments) {
  Repeat({{R"(JSON.SET k . '{"a":{"b":1},"l":[1]}')", R"(JSON.SET k . {"a":{"b":1},"l":[1]})"},
          {"JSON.SET k . 1 NX", ""},
          {"JSON.SET k $..nope 1", ""},
          {"JSON.SET k .a.b 2 XX", "JSON.SET k .a.b 2 XX"},
          {"JSON.GET k", ""},
          {"JSON.NUMINCRBY k .a.b 1", "JSON.NUMINCRBY k .a.b 1"},
          {"JSON.NUMINCRBY k $.l 1", ""},
          {"JSON.ARRPOP k .l", "JSON.ARRPOP k .l"},
          {"JSON.ARRPOP k .l", ""},
          {"JSON.DEL k .nope", ""},
          {"JSON.DEL k", "JSON.DEL k"},
          {"JSON.DEL k", ""}});
}

// A replica does not know the client's library.
TEST_F(EffectTest, JsonOfRedisClientsIsRepeatedAsItsResult) {
  session().library = ClientLibrary::kRedis;
  Repeat({{R"(JSON.SET k . '[[1,2,3],"s",true]')", R"(JSON.SET k . [[1,2,3],"s",true])"},
          {"JSON.ARRTRIM k $[0] -2 -1", "JSON.ARRTRIM k $[0] 1 2"},
          {"JSON.ARRTRIM k $[0] 0 0", "JSON.ARRTRIM k $[0] 0 0"},
          {"JSON.CLEAR k $[*]", "JSON.CLEAR k $[0]"},
          {"JSON.CLEAR k $[*]", ""}});
}

TEST_F(EffectTest, JsonRepliesFollowTheLibrary) {
  for (const ClientLibrary library : {ClientLibrary::kRedis, ClientLibrary::kValkey}) {
    const bool redis = library == ClientLibrary::kRedis;
    session().library = library;
    RunWords({"JSON.SET", "k", ".", R"({"a":{"a":2},"b":{"a":1},"l":[7,8,7]})"});
    EXPECT_EQ(RunBytes({"JSON.OBJKEYS", "k", "$.l"}), redis ? "*1\r\n$-1\r\n" : "*1\r\n*0\r\n");
    EXPECT_EQ(Run("JSON.ARRINDEX k .l 7 -1").integer, redis ? 2 : 0);
    EXPECT_EQ(Run("JSON.DEL k $..a").integer, redis ? 2 : 3);
  }
}

// Servers with valkey-json do not know JSON.MERGE.
TEST_F(EffectTest, JsonMergeIsRepeatedAsWhatItSet) {
  Repeat({{R"(JSON.MERGE k . '{"a":{"b":1,"n":null}}')", R"(JSON.SET k $ {"a":{"b":1}})"},
          {R"(JSON.MERGE k . '{"a":{"b":null,"c":[2]}}')",
           R"(MULTI; JSON.DEL k $["a"]["b"]; JSON.SET k $["a"]["c"] [2]; EXEC)"},
          {R"(JSON.MERGE k .a.c 3)", R"(JSON.SET k $["a"]["c"] 3)"},
          {R"(JSON.MERGE k .a null)", R"(JSON.DEL k $["a"])"},
          {"PEXPIRE k 500", "PEXPIREAT k {now+500}"},
          {R"(JSON.MERGE k .d 4)", R"(JSON.SET k $["d"] 4)"},
          {R"(JSON.MERGE k . '{"e~1":6}')", R"(JSON.SET k $["e~01"] 6)"},
          {R"(JSON.MERGE k . 5)", "MULTI; JSON.SET k $ 5; PEXPIREAT k {now+500}; EXEC"},
          {"JSON.SET l . [1,2,3]", "JSON.SET l . [1,2,3]"},
          {"JSON.MERGE l $[0] null", "JSON.DEL l $[0]"},
          {"JSON.MERGE l $[*] null", "MULTI; JSON.DEL l $[1]; JSON.DEL l $[0]; EXEC"}});
}

// The path $["a~01b"] would find the second member.
TEST_F(EffectTest, JsonMergeOfANameWithoutAnExactPathPropagatesTheDocument) {
  RunWords({"JSON.SET", "k", ".", R"({"a~1b":1,"a~01b":2})"});
  TakeEffects();
  Repeat({{R"(JSON.MERGE k . '{"a~1b":3}')", R"(JSON.SET k . {"a~1b":3,"a~01b":2})"},
          {R"(JSON.MERGE k . '{"a~1b":null}')", R"(JSON.SET k . {"a~01b":2})"}});
}

// Where a change was is propagated as a path, whatever the names of members are.
TEST_F(EffectTest, JsonMergeOfOddNames) {
  CompareWhatIsPropagated();
  RunWords({"JSON.SET", "k", ".", "{}"});
  for (const char* name : {R"(a\"b)", "",        "*",         "a.b",        "x]y",
                           "'",       R"(\\)",   R"(\u0001)", R"(\u0000z)", "\xc3\xa9",
                           "a/b",     R"(a\/b)", " ",         "$",          "..",
                           "0",       "-1",      "?(@.a)",    "a,b",        R"(\ud83d\ude00)"}) {
    const std::string in_name = fmt::format(R"({{"{0}":{{"{0}":[1,{{"{0}":2}}]}}}})", name);
    EXPECT_THAT(RunWords({"JSON.MERGE", "k", ".", in_name}), IsOk()) << name;
    const std::string other = fmt::format(R"({{"{0}":{{"{0}":{{"{0}":3}},"b":null}}}})", name);
    EXPECT_THAT(RunWords({"JSON.MERGE", "k", ".", other}), IsOk()) << name;
    const std::string gone = fmt::format(R"({{"{0}":{{"{0}":null}}}})", name);
    EXPECT_THAT(RunWords({"JSON.MERGE", "k", ".", gone}), IsOk()) << name;
  }
}

}  // namespace
}  // namespace norn
