// The paths that clients of Redis get, and what their writes propagate.

#include <string>
#include <string_view>
#include <utility>

#include "engine/command/effect_testing.h"
#include "engine/families/json/json_errors.h"
#include "engine/families/json/redis_regex.h"

namespace norn {
namespace {

class RedisPaths : public EffectTest {
 protected:
  RedisPaths() {
    session().library = ClientLibrary::kRedis;
    CompareWhatIsPropagated();
  }

  void Store(std::string_view text) {
    ASSERT_THAT(RunWords({"JSON.SET", "k", "$", text}), IsOk());
    TakeEffects();
  }
  // Each pair is a path, and the text or the error of JSON.GET.
  void ExpectFound(std::initializer_list<std::pair<std::string_view, std::string_view>> cases) {
    for (const auto& [path, expected] : cases) {
      EXPECT_EQ(RunWords({"JSON.GET", "k", path}).text, expected) << path;
    }
  }
};

TEST_F(RedisPaths, FollowNamesIndexesAndDescents) {
  Store(R"({"a":[0,1,2,3],"b":{"a":5,"x/y":6,"x~1y":7,"q\"":8},"$c":9})");
  ExpectFound({{"$.a[-9]", "[0]"},
               {"$.a[4]", "[]"},
               {"$.a[0,0,-1]", "[0,0,3]"},
               {"$.a[1:]", "[1,2,3]"},
               {"$.a[:-1:2]", "[0,2]"},
               {"$..a", "[[0,1,2,3],5]"},
               {"$..[1]", "[1]"},
               {"$.b.*", "[5,6,7,8]"},
               {"$.b.x~1y", "[7]"},
               {R"($.b["q\"", 'a'])", "[8,5]"},
               {"$c", "9"},
               {"b.a", "5"},
               {".a[1]", "1"},
               {".a[7]", json::kPathNotThere}});
}

TEST_F(RedisPaths, FiltersTestTheMembersOfObjects) {
  Store(R"({"limit":1,"cart":{"a":{"n":0},"b":{"n":2,"on":false},"c":{"n":"x"},"d":{}}})");
  ExpectFound({{"$.cart[?(@.n>0)].n", "[2]"},
               {"$.cart[?@.n > $.limit].n", "[2]"},
               {"$.cart[?(@.n!=0)]", R"([{"n":2,"on":false},{"n":"x"},{}])"},
               {"$.cart[?(@.on)].n", "[2]"},
               {"$.cart[?(!@.n)]", "[{}]"},
               {"$.cart[?(@.n=='x' || @.n==0.0 && true)].n", R"([0,"x"])"},
               {"$[?(@.*.n==2)].a", R"([{"n":0}])"},
               {"$.limit[?(@==1)]", "[]"}});
}

TEST_F(RedisPaths, FiltersMatchRegularExpressions) {
  Store(R"({"p":"^k","t":["tmp1","keep","a.b","é1","TMP",7]})");
  ExpectFound({{R"($.t[?(@ =~ "^tmp")])", R"(["tmp1"])"},
               {R"($.t[?(@ =~ "(?i)^tmp$")])", R"(["TMP"])"},
               {R"($.t[?(@ =~ "\\.")])", R"(["a.b"])"},
               {R"($.t[?(@ =~ '^\\w\\d$')])", R"(["é1"])"},
               {"$.t[?(@ =~ $.p)]", R"(["keep"])"},
               {R"($.t[?match(@, "ee")])", "[]"},
               {R"($.t[?search(@, "ee")])", R"(["keep"])"},
               {R"($.no[?(@ =~ "(")])", json::kUnreadablePattern},
               {R"($.t[?(@ =~ "[a-z&&[^t]]")])", json::kUnreadablePattern}});
  Store("[\"" + std::string(100'000, 'a') + "\"]");
  ExpectFound({{R"($[?(@ =~ "^(a*)*(a|aa)+b")])", "[]"}});
}

TEST(RedisRegexes, ClassesAndBoundariesCoverUnicode) {
  struct Case {
    std::string_view pattern;
    std::string_view matching;
    std::string_view other;
  };
  // clang-format off
  const Case cases[] = {
      {R"(^[\s\S]*red)", "é\nred", "Zoë"}, {R"(^[\D]+$)", "Zoë", "Zo٣"}, {R"(^[^\D]+$)", "7٣", "7é"},
      {R"(^[^\W\d_]+$)", "Zoë", "Zo_"}, {R"(^[a\W]+$)", "a—€", "aë"}, {R"(^[^\S\n]$)", "\u00a0", "\n"},
      {R"(\bZo\b)", "é Zo—", "Zoë"}, {R"(o\Bë)", "Zoë", "o ë"}, {R"(\b)", "é", "€"}, {R"(\B)", "éé", "é"},
      {R"((?i)\bÉ\w{2}\b)", "un été", "un étés"}, {R"((?m)^\w$)", "ab\né\nc d", "ab\néé"},
      {R"(\A(?P<a>\x{e9}|\x41)\p{Greek}\pL.\d\z)", "éλя€1", "éя€1"}, {R"([\d\-z]{2})", "é-z", "éaz"},
      {R"([[:upper:]\d]\s)", "éA\u2003", "éa "}, {R"(\w{300})", "", "é"}, {R"(\W1)", "\xff" "1", "é1"},
      {R"([_0 -]\d)", "é-1", "é1"}};
  // clang-format on
  json::RedisRegexes regexes;
  for (const auto& [pattern, matching, other] : cases) {
    EXPECT_EQ(regexes.Matches(pattern, matching, false), !matching.empty()) << pattern;
    EXPECT_EQ(regexes.Matches(pattern, other, false), false) << pattern;
  }
  EXPECT_EQ(regexes.Matches(R"(\w+|x)", "Zoë", true), true);
  EXPECT_EQ(regexes.Matches(R"(\w+|x)", "é Zoë", true), false);
}

TEST(RedisRegexes, AMalformedPatternFailsOnEveryText) {
  json::RedisRegexes regexes;
  for (const char* pattern : {R"(\w)(a)", R"([\w)", R"(\w\)", R"([a-\d])", R"(*\w)", R"(\b{start})",
                              R"([\b]\w)", R"((\w)\1)", R"([\w[a]])"}) {
    for (const char* text : {"", "a", "é"}) {
      EXPECT_EQ(regexes.Matches(pattern, text, false), std::nullopt) << pattern;
    }
  }
}

TEST_F(RedisPaths, ArithmeticRepliesTheStoredNumberAndKeepsItsType) {
  Store(R"({"i":9007199254740992,"d":2.0,"e":1.1,"max":9223372036854775807})");
  const std::pair<const char*, const char*> cases[] = {
      {"JSON.NUMINCRBY k $.i 1", "[9007199254740993]"},
      {"JSON.NUMMULTBY k .i 3", "27021597764222979"},
      {"JSON.NUMINCRBY k $.d 1", "[3.0]"},
      {"JSON.NUMMULTBY k $.d 2", "[6.0]"},
      {"JSON.NUMINCRBY k $.e 1", "[2.1]"},
      {"JSON.NUMINCRBY k $.* 1", json::kAdditionOverflow.data()}};
  for (const auto& [line, reply] : cases) EXPECT_EQ(Run(line).text, reply) << line;
  ExpectFound({{".", R"({"i":27021597764222979,"d":6.0,"e":2.1,"max":9223372036854775807})"}});
}

TEST_F(RedisPaths, ArithmeticPropagatesTheNumbersThatAReplicaWouldNotCompute) {
  Store(R"({"i":9007199254740993,"d":2.0,"s":""})");
  Repeat({{"JSON.NUMINCRBY k $.d 1", R"(JSON.SET k $["d"] 3.0)"},
          {"JSON.NUMINCRBY k $.d 0.5", "JSON.NUMINCRBY k $.d 0.5"},
          {"JSON.NUMMULTBY k $.i 3", R"(JSON.SET k $["i"] 27021597764222979)"}});
  Store("2.0");
  Run("PEXPIREAT k 17592186044416");
  TakeEffects();
  Run("JSON.NUMINCRBY k $ 1");
  EXPECT_EQ(TakeEffects(), "MULTI; JSON.SET k . 3.0; PEXPIREAT k 17592186044416; EXEC");
}

TEST_F(RedisPaths, FphaRoundsTheNumbersOfArrays) {
  Repeat({{"JSON.SET k $ [0.1,199.75] NX FPHA FP16", "JSON.SET k $ [0.0999755859375,199.75] NX"}});
  EXPECT_EQ(Run("JSON.SET k $ [1e9] FPHA FP16").text, json::kBeyondFloatType);
  ExpectFound({{".", "[0.0999755859375,199.75]"}});
}

TEST_F(RedisPaths, FiltersHaveTheExpressionsOfRedis810) {
  Store(R"([{"i":1,"l":[1,2],"s":"né"},{"i":2,"l":[],"s":"abc"},{"i":3,"l":[2,7.5],"o":{"a":1}}])");
  ExpectFound({{"$[?@.i in [1,3]].i", "[1,3]"},
               {"$[?@.i nin [1,3]].i", "[2]"},
               {"$[?@.l subsetof [1,2]].i", "[1,2]"},
               {"$[?@.l anyof [2]].i", "[1,3]"},
               {"$[?@.l noneof [2]].i", "[2]"},
               {"$[?@.s size 2].i", "[1]"},
               {"$[?@.l empty true].i", "[2]"},
               {"$[?@.o == {'a':1}].i", "[3]"},
               {"$[?(@.i + 1) * 2 == 6].i", "[2]"},
               {"$[?-@.i % 2 == -1].i", "[1,3]"},
               {"$[?@.i / 0 == 1].i", "[]"},
               {"$[?length(@.s) == 3].i", "[2]"},
               {"$[?count(@.l[*]) == 0].i", "[2]"},
               {"$[?@.l.sum() > 9 && floor(last(@.l)) == 7].i", "[3]"},
               {"$[?@.l.index(-2) == 1 && avg(@.l) == 1.5 && stddev(@.l) == 0.5].i", "[1]"},
               {"$[?concat(@.s, '!') == 'abc!'].i", "[2]"}});
}

TEST_F(RedisPaths, APathThatIsNotUnderstoodIsAnError) {
  Store(R"({"a":[1],"b":{}})");
  for (const char* path : {"$.a.length()", "$.a[0] + 1", "$.a~", "$.no[", "$.no[?(@.x ==)]",
                           "$.no[?foo(@)]", "$.a[::-1]", "$.a.", "-$.a", "length($.a)", ""}) {
    for (const char* command : {"JSON.GET", "JSON.DEL", "JSON.TYPE", "JSON.MGET", "JSON.TOGGLE"}) {
      EXPECT_THAT(RunWords({command, "k", path}), IsError(json::kUnreadablePath)) << path;
    }
  }
  EXPECT_THAT(RunWords({"JSON.GET", "k", "$.a", "$.a~"}), IsError(json::kUnreadablePath));
  EXPECT_THAT(Run("JSON.SET k $.*.x 1"), IsError(json::kPathNotStatic));
  EXPECT_THAT(Run("JSON.SET k $.*.x 1 XX"), IsNil());
  EXPECT_THAT(Run("JSON.SET k $..x 1"), IsNil());
}

TEST_F(RedisPaths, AreBounded) {
  Store(std::string(100, '[') + std::string(100, ']'));
  std::string chain = "$[?1";
  std::string unions = "$";
  for (int i = 0; i < 200; ++i) {
    chain += " + 1";
    unions += "[0,0]";
  }
  ExpectFound({{"$[?" + std::string(1000, '(') + "]", json::kPathTooDeep},
               {"$[?" + std::string(1000, '!') + "@]", json::kPathTooDeep},
               {chain + "]", json::kPathTooDeep},
               {unions, json::kTooManyRepeats},
               {"$..[?@..[?@..[?@..[?@..[?@..x]]]]]", json::kTooManySteps}});
}

// Replicas and the log read a path as valkey-json does.
TEST_F(RedisPaths, WritesPropagateExactPathsWhereValkeyFindsOtherValues) {
  Store(R"({"m":{"a":{"n":0,"l":[1],"s":"","b":true},"z":{"n":2}},"t":["tmp","x","tmp2"]})");
  Repeat({{"JSON.NUMINCRBY k $.m[?(@.n==2)].n 1", R"(JSON.NUMINCRBY k $["m"]["z"]["n"] 1)"},
          {"JSON.NUMINCRBY k $..n 0", "JSON.NUMINCRBY k $..n 0"},
          {"JSON.ARRAPPEND k $.m[?(@.l)].l 2", R"(JSON.ARRAPPEND k $["m"]["a"]["l"] 2)"},
          {"JSON.ARRPOP k $.m[?(@.l)].l 0", R"(JSON.ARRPOP k $["m"]["a"]["l"] 0)"},
          {"JSON.TOGGLE k $.m[?(@.l)].b", R"(JSON.TOGGLE k $["m"]["a"]["b"])"},
          {R"(JSON.STRAPPEND k $.m[?(@.l)].s '"y"')", R"(JSON.STRAPPEND k $["m"]["a"]["s"] "y")"},
          {"JSON.CLEAR k $.m[?(@.l)].l", R"(JSON.CLEAR k $["m"]["a"]["l"])"},
          {"JSON.SET k $.m[?(@.n==3)].n 4 XX", R"(JSON.SET k $["m"]["z"]["n"] 4)"},
          {"JSON.MSET k $.m[?(@.n==4)].n 5 k $.u 6",
           R"(MULTI; JSON.SET k $["m"]["z"]["n"] 5; JSON.SET k $.u 6; EXEC)"},
          {"JSON.SET k $.v~1 7", R"(JSON.SET k $["v~01"] 7)"},
          {"JSON.DEL k $.m[?(@.n==0)]", R"(JSON.DEL k $["m"]["a"])"},
          {R"(JSON.DEL k '$.t[?(@ =~ "^tmp")]')",
           R"(MULTI; JSON.DEL k $["t"][2]; JSON.DEL k $["t"][0]; EXEC)"}});
  ExpectFound({{".", R"({"m":{"z":{"n":5}},"t":["x"],"u":6,"v~1":7})"}});
}

TEST_F(RedisPaths, SpacesInAPathBuyNoWork) {
  Store(std::string(100, '[') + std::string(100, ']'));
  ExpectFound(
      {{"$..[?@..[?@..[?@..x" + std::string(60'000, ' ') + "== 1]]]", json::kTooManySteps}});
}

// The path $["a~01b"] would find the second member.
TEST_F(RedisPaths, ANameWithoutAnExactPathPropagatesTheDocument) {
  Store(R"({"a~1b":[1,2],"a~01b":0})");
  Repeat({{"JSON.ARRAPPEND k $[?(@[0]==1)] 3", R"(JSON.SET k . {"a~1b":[1,2,3],"a~01b":0})"},
          {"JSON.ARRTRIM k $.a~1b -2 -1", R"(JSON.SET k . {"a~1b":[2,3],"a~01b":0})"},
          {"JSON.SET k $[?(@[0]==2)] [4]", R"(JSON.SET k . {"a~1b":[4],"a~01b":0})"},
          {"JSON.MSET k $[?(@[0]==4)] [5] k $.c 6", R"(JSON.SET k . {"a~1b":[5],"a~01b":0,"c":6})"},
          {"JSON.DEL k $[?(@[0]==5)]", R"(JSON.SET k . {"a~01b":0,"c":6})"}});
}

TEST_F(RedisPaths, APathThatReplicasRefuseAsTooLongPropagatesTheDocument) {
  const std::string name(200'000, 'n');
  Store("{\"" + name + "\":[1,2]}");
  Run("JSON.ARRTRIM k $.* -1 -1");
  EXPECT_TRUE(TakeRepeated().back().words.back() == "{\"" + name + "\":[2]}");
}

TEST_F(RedisPaths, PathsThatAreLargerThanTheDocumentPropagateTheDocument) {
  std::string text = "{\"" + std::string(1000, 'n') + "\":[\"s\"";
  for (int i = 0; i < 100; ++i) text += ",1";
  Store(text + "]}");
  EXPECT_THAT(Run("JSON.CLEAR k $.*.*"), IsInt(100));
  EXPECT_TRUE(TakeEffects().starts_with("JSON.SET k . {"));
}

TEST_F(RedisPaths, AControlCharacterInANameIsPropagatedAsAnEscape) {
  Store("{}");
  EXPECT_THAT(RunWords({"JSON.SET", "k", "$[\"a\tb\"]", "true"}), IsOk());
  EXPECT_EQ(TakeRepeated().back().words[2], R"($["a\tb"])");
  RunWords({"JSON.TOGGLE", "k", "$[\"a\tb\"]"});
  EXPECT_EQ(TakeRepeated().back().words[2], R"($["a\tb"])");
}

TEST_F(RedisPaths, OtherClientsAndLogsKeepValkeysPaths) {
  Store(R"({"cart":{"a":{"n":0},"n":0}})");
  session().library = ClientLibrary::kValkey;
  ExpectFound({{"$.cart[?(@.n==0)]", R"([{"a":{"n":0},"n":0}])"}});
  options().module_replies = config::ModuleReplies::kRedis;
  session().from_primary = true;
  EXPECT_THAT(Run("JSON.DEL k $.cart[?(@.n==0)]"), IsInt(1));
  ExpectFound({{".", "{}"}});
}

}  // namespace
}  // namespace norn
