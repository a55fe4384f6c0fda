// The expected documents follow from the source of Redis' module.

#include "engine/families/json/redis_writes.h"

#include <string>
#include <string_view>
#include <vector>

#include "engine/base/words.h"
#include "engine/command/effect_testing.h"
#include "engine/families/redis_forms.h"
#include "engine/session/redis_source.h"

namespace norn {
namespace {

class RedisJsonWrites : public EffectTest {
 protected:
  struct Case {
    std::string_view before;  // empty: there is no key
    std::string_view line;
    std::string_view after;  // "?": the write must fail as unknown, and change nothing
  };

  RedisJsonWrites() { session().from_primary = true; }

  ReplyValue RunAsRedis(std::string_view line) {
    std::vector<std::string> texts;
    EXPECT_TRUE(SplitWords(line, &texts));
    std::vector<std::string_view> args(texts.begin(), texts.end());
    const RedisForm form = ReadRedisForm(args, source_.release);
    if (!form.args.empty()) args.assign(form.args.begin(), form.args.end());
    source_.translated.clear();
    session().redis = &source_;
    ReplyValue reply = RunWords(args);
    session().redis = nullptr;
    return reply;
  }
  void Store(std::string_view text) {
    Run("DEL k");
    if (!text.empty()) RunWords({"JSON.SET", "k", "$", text});
    TakeEffects();
  }
  // Also checks that what the write propagates gives the same document with norn's meaning.
  void Expect(RedisRelease release, std::initializer_list<Case> cases) {
    source_.release = release;
    for (const Case& one : cases) {
      SCOPED_TRACE(one.line);
      Store(one.before);
      const ReplyValue reply = RunAsRedis(one.line);
      const bool is_unknown = one.after == "?";
      EXPECT_EQ(reply.kind == '-', is_unknown) << reply.text;
      EXPECT_EQ(reply.text.starts_with(kUnknownInRedis), is_unknown) << reply.text;
      const std::vector<Repeated> propagated = TakeRepeated();
      EXPECT_EQ(Run("JSON.GET k").text, is_unknown ? one.before : one.after);
      Store(one.before);
      for (const Repeated& command : propagated) {
        if (command.words.size() > 1) RunWords({command.words.begin(), command.words.end()});
      }
      EXPECT_EQ(Run("JSON.GET k").text, is_unknown ? one.before : one.after);
    }
  }

  RedisSource source_ = {.release = RedisRelease::k8_2, .translated = {}, .dictionaries = {}};
};

TEST_F(RedisJsonWrites, Arrays) {
  Expect(RedisRelease::k8_2,
         {{"[1,2,3,4,5]", "JSON.ARRTRIM k $ -3 -1", "[3,4,5]"},
          {"[1,2,3]", "JSON.ARRTRIM k . 0 -9 ignored", "[1]"},
          {"[1,2,3]", "JSON.ARRTRIM k $ 3 -1", "[]"},
          {"[1,2,3]", "JSON.ARRPOP k FORMAT EXPAND $ 0", "[2,3]"},
          {"[1,2,3]", "JSON.ARRPOP k $ x", "[1,2]"},
          {"[[1,2,3]]", "JSON.ARRPOP k $[0,0]", "[[1]]"},
          {"[[1]]", "JSON.ARRAPPEND k $[-7] 2", "[[1,2]]"},
          {R"({"a":[1],"b":[2]})", "JSON.ARRINSERT k $[?(@[0]==2)] 0 7", R"({"a":[1],"b":[7,2]})"},
          {"[[[1,2],3]]", "JSON.ARRPOP k $..* 0", "?"}});
  Expect(RedisRelease::k8_8, {{"[[3,[1,2]]]", "JSON.ARRPOP k $..* 0", "[[[2]]]"}});
}

TEST_F(RedisJsonWrites, SetAndMerge) {
  Expect(RedisRelease::k8_8,
         {{R"({"a":{"x":1},"b":{}})", "JSON.SET k $.*.x 2", R"({"a":{"x":2},"b":{}})"},
          {R"({"a":{"a":1}})", R"(JSON.SET k $..a '{"a":2}')", R"({"a":{"a":2}})"},
          {"{}", "JSON.SET k $.a~1b 1 FORMAT JSON NX", R"({"a~1b":1})"},
          {"", "JSON.SET k $ [0.1234567,1,[0.1234567]] FPHA FP16",
           "[0.12347412109375,1.0,[0.12347412109375]]"},
          {"", "JSON.SET k $ [0.123456789] FPHA fp32 NX", "[0.12345679104328156]"},
          {"", R"(JSON.MERGE k $ '{"a":null}')", R"({"a":null})"},
          {"{}", R"(JSON.MERGE k $.a '{"b":null}')", R"({"a":{"b":null}})"},
          {R"({"a":1,"b":2})", "JSON.MERGE k $.a null", R"({"a":null,"b":2})"},
          {R"({"a":1,"b":2})", R"(JSON.MERGE k $ '{"a":null}' FORMAT JSON)", R"({"b":2})"},
          {R"({"a":{}})", "JSON.MSET k $.a.b 1 k $.a.b 2 k $.x.y 3", R"({"a":{"b":1}})"},
          {"{}", "JSON.MSET k $.a {} k $.a.b 1", R"({"a":{}})"}});
}

TEST_F(RedisJsonWrites, ANewRootKeepsTheTtl) {
  for (const char* line : {"JSON.SET k $ 2", "JSON.MSET k . 2", "JSON.MERGE k $ 2"}) {
    Store("1");
    Run("PEXPIRE k 500");
    TakeEffects();
    RunAsRedis(line);
    EXPECT_EQ(TakeEffects(), WithTimes("MULTI; JSON.SET k $ 2; PEXPIREAT k {now+500}; EXEC"));
    EXPECT_THAT(Run("PTTL k"), IsInt(500));
  }
}

TEST_F(RedisJsonWrites, DeleteAndClear) {
  Expect(RedisRelease::k8_2,
         {{R"({"a":{"n":0},"b":{"n":2}})", "JSON.DEL k $[?(@.n==0)]", R"({"b":{"n":2}})"},
          {R"(["tmp1","keep"])", R"(JSON.FORGET k '$[?(@ =~ "^tmp")]')", R"(["keep"])"},
          {R"({"a":1})", "JSON.DEL k $.a", ""},
          {R"({"a":[1]})", "JSON.DEL k $.a[*]", R"({"a":[]})"},
          {R"({"a":1,"ab":2,"c":3})", "JSON.DEL k $[?(@<3)]", "?"},
          {R"(["s",true,7,1.5,[1],{"a":1}])", "JSON.CLEAR k $.*", R"(["s",true,0,0,[],{}])"}});
  Expect(RedisRelease::k8_4, {{R"({"a":1,"ab":2,"c":3})", "JSON.DEL k $[?(@<3)]", R"({"c":3})"}});
  Expect(RedisRelease::k7_0, {{R"({"a":1})", "JSON.DEL k $.a", "{}"}});
  Expect(RedisRelease::kUnknown, {{R"({"a":1})", "JSON.DEL k $.a", "?"}});
}

TEST_F(RedisJsonWrites, Numbers) {
  Expect(RedisRelease::k8_2, {{"[1.5]", "JSON.NUMINCRBY k $[0] 1.5", "[3.0]"},
                              {"[1.5]", "JSON.NUMINCRBY k $[0] 0.1", "[1.6]"},
                              {"[1]", "JSON.NUMINCRBY k $[0,0] 1", "[3]"},
                              {"9007199254740993", "JSON.NUMMULTBY k . 3", "27021597764222979"},
                              {"[2,4.0]", "JSON.NUMPOWBY k $.* 3", "[8,64.0]"},
                              {"9223372036854775807", "JSON.NUMINCRBY k . 1", "?"}});
  Expect(RedisRelease::k8_4, {{"[1.5]", "JSON.NUMINCRBY k $[0] 0.1", "?"},
                              {"[1.5]", "JSON.NUMINCRBY k $[0] 0.25", "[1.75]"},
                              {"[1.5,0.1]", "JSON.NUMINCRBY k $[0] 0.1", "[1.6,0.1]"}});
}

TEST_F(RedisJsonWrites, FiltersThatPatchReleasesReadDifferently) {
  constexpr std::string_view kMixed = R"({"l":[{"n":0}],"m":{"a":{"n":0}}})";
  Expect(RedisRelease::k8_2, {{kMixed, "JSON.DEL k $.*[?(@.n==0)]", "?"},
                              {R"({"a":1,"b":2})", "JSON.SET k $.a[?(@==1)] 5", R"({"a":5,"b":2})"},
                              {R"({"a\"":1})", R"(JSON.SET k '$["a\""]' 5)", "?"}});
  Expect(RedisRelease::k8_10, {{kMixed, "JSON.DEL k $.*[?(@.n==0)]", R"({"l":[],"m":{}})"},
                               {kMixed, "JSON.DEL k $[?(@.keys())]", "?"}});
}

TEST_F(RedisJsonWrites, AnUnknownReleaseStopsWhereReleasesDiffer) {
  Expect(RedisRelease::kUnknown, {{"[1.5]", "JSON.NUMINCRBY k $[0] 0.1", "?"},
                                  {"[1.5]", "JSON.NUMINCRBY k $[0] 0.25", "[1.75]"},
                                  {R"({"a~":1})", "JSON.SET k $.a~ 2", "?"}});
}

TEST_F(RedisJsonWrites, ANameWithoutAnExactPathStops) {
  Expect(RedisRelease::k8_10,
         {{R"({"a~1b":[1,2],"a~01b":[3,4]})", "JSON.ARRTRIM k $.a~1b -1 -1", "?"}});
}

TEST_F(RedisJsonWrites, PathsThatAreLargerThanTheDocumentGiveWayToIt) {
  std::string before = "{\"" + std::string(1000, 'n') + "\":[\"s\"";
  std::string after = before;
  for (int i = 0; i < 100; ++i) {
    before += ",1";
    after += ",0";
  }
  before += "]}";
  after += "]}";
  Expect(RedisRelease::k8_10, {{before, "JSON.CLEAR k $.*.*", after}});
  Store(before);
  RunAsRedis("JSON.CLEAR k $.*.*");
  EXPECT_LT(TakeEffects().size(), 20'000U);
}

TEST(RedisJsonForms, SomeMayDifferFromValkeys) {
  const auto may_differ = [](const std::vector<std::string_view>& args) {
    return json::MayDifferInRedis(args);
  };
  EXPECT_TRUE(may_differ({"json.arrtrim", "k", "$", "-3", "-1"}));
  EXPECT_TRUE(may_differ({"JSON.MSET", "k", "$.a", "1", "k", "$[?(@.n)]", "1"}));
  EXPECT_TRUE(may_differ({"JSON.DEL", "k", "$.a"}));
  EXPECT_FALSE(may_differ({"JSON.ARRTRIM", "k", "$", "0", "1"}));
  EXPECT_FALSE(may_differ({"JSON.SET", "k", "$.a", "[1,2]"}));
  EXPECT_FALSE(may_differ({"SET", "k", "?"}));
}

// Only a translated write costs older replicas a full sync.
TEST_F(RedisJsonWrites, AWriteThatMeansTheSameRunsAsItCame) {
  Store(R"({"a":[1,2],"n":1,"s":"x"})");
  for (const char* line : {"JSON.SET k $.b 1", "JSON.NUMINCRBY k $..n 2", "JSON.DEL k $.a[?(@==1)]",
                           "JSON.ARRTRIM k .a 0 5", "JSON.ARRAPPEND k $.a 3", "JSON.SET k $ [1]"}) {
    RunAsRedis(line);
    EXPECT_EQ(source_.translated, "") << line;
    EXPECT_EQ(TakeEffects().empty(), std::string_view(line).starts_with("JSON.ARRTRIM")) << line;
  }
  RunAsRedis("JSON.ARRTRIM k $ -1 -1");
  EXPECT_EQ(source_.translated, "JSON.ARRTRIM");
}

}  // namespace
}  // namespace norn
