// What valkey-json 1.0 replies, line by line.

#include <string>

#include "engine/command/testing.h"

namespace norn {
namespace {

class JsonCommands : public CommandTest {};

TEST_F(JsonCommands, GetInBothDialects) {
  Session({
      {R"(JSON.SET k . '{"name":"John","age":27,"address":{"city":"New York"},"tags":["a","b"],"none":null}')",
       "+OK"},
      {"JSON.GET k",
       R"(${"name":"John","age":27,"address":{"city":"New York"},"tags":["a","b"],"none":null})"},
      {"JSON.GET k $",
       R"($[{"name":"John","age":27,"address":{"city":"New York"},"tags":["a","b"],"none":null}])"},
      {"JSON.GET k .name", R"($"John")"},
      {"JSON.GET k name", R"($"John")"},
      {"JSON.GET k $.name", R"($["John"])"},
      {"JSON.GET k $.nope", "$[]"},
      {"JSON.GET k .nope", "-NONEXISTENT JSON path does not exist"},
      {"JSON.GET k .name .age", R"(${".name":"John",".age":27})"},
      {"JSON.GET k .name $.age", R"(${".name":["John"],"$.age":[27]})"},
      {"JSON.GET k .name .nope", "-NONEXISTENT JSON path does not exist"},
      {"JSON.GET k .nope $.age", R"(${".nope":[],"$.age":[27]})"},
      {"JSON.GET k .tags[-1]", R"($"b")"},
      {"JSON.GET k .tags[5]", "-OUTOFBOUNDARIES Array index is out of bounds"},
      {"JSON.GET k $.tags[5]", "$[]"},
      {"JSON.GET nokey", "nil"},
      {"JSON.GET k NOESCAPE .age", "$27"},
      {"JSON.GET k INDENT", "-SYNTAXERR Command syntax error"},
  });
}

TEST_F(JsonCommands, Formats) {
  Session({
      {R"(JSON.SET k . '{"a":{"b":1},"c":[1,{}],"d":[]}')", "+OK"},
      {R"(JSON.GET k INDENT "\t" NEWLINE "\n" SPACE " ")",
       "${\n\t\"a\": {\n\t\t\"b\": 1\n\t},\n\t\"c\": [\n\t\t1,\n\t\t{}\n\t],\n\t\"d\": []\n}"},
      {R"(JSON.GET k INDENT "\t" NEWLINE "\n" SPACE " " $.a)", "$[\n\t{\n\t\t\"b\": 1\n\t}\n]"},
      {R"(JSON.GET k INDENT "\t" NEWLINE "\n" SPACE " " .a .d)",
       "${\n\t\".a\": {\n\t\t\"b\": 1\n\t},\n\t\".d\": []\n}"},
      {R"(JSON.GET k INDENT "\t" NEWLINE "\n" SPACE " " $.a $.nope)",
       "${\n\t\"$.a\": [\n\t\t{\n\t\t\t\"b\": 1\n\t\t}\n\t],\n\t\"$.nope\": [\n\t]\n}"},
      {R"(JSON.GET k $.nope INDENT "\t" NEWLINE "\n")", "$[]"},
      {"JSON.GET k SPACE - .c", "$[1,{}]"},
  });
}

TEST_F(JsonCommands, Paths) {
  Session({
      {R"(JSON.SET k . '{"a":[{"b":1,"c":"x"},{"b":2,"c":"y"},{"b":3}],"d":{"a":{"b":9}},"e f":7}')",
       "+OK"},
      {"JSON.GET k $..b", "$[1,2,3,9]"},
      {"JSON.GET k ..b", "$1"},
      {"JSON.GET k $.a[*].b", "$[1,2,3]"},
      {"JSON.GET k $.a[0,2].b", "$[1,3]"},
      {"JSON.GET k $.a[1:].b", "$[2,3]"},
      {"JSON.GET k $.a[:-1].b", "$[1,2]"},
      {"JSON.GET k $.a[::2].b", "$[1,3]"},
      {"JSON.GET k $.a[2:0:-1].b", "$[3,2]"},
      {R"(JSON.GET k '$["e f"]')", "$[7]"},
      {R"(JSON.GET k "$['e f','d']")", R"($[7,{"a":{"b":9}}])"},
      {"JSON.GET k $.d.*", R"($[{"b":9}])"},
      {"JSON.GET k $.*.b", "$[]"},
      {"JSON.GET k $.d..", R"($[{"a":{"b":9}},{"b":9}])"},
      {"JSON.GET k .d.a.b.*", "-SYNTAXERR Invalid JSON path"},
      {"JSON.GET k $.d.a.b.*", "$[]"},
      {"JSON.GET k $.a.[0].b", "$[1]"},
      {"JSON.GET k $[", "-SYNTAXERR Expression token cannot be empty"},
      {"JSON.GET k $.", "-SYNTAXERR Invalid object member name"},
      {"JSON.GET k $.a[x]", "-SYNTAXERR Array index is not a number"},
      {"JSON.GET k $.a[0:1:0]", "-SYNTAXERR Step in the slice cannot be zero"},
      {"JSON.GET k $.a[1,]", "-SYNTAXERR Invalid JSON path"},
      {"JSON.GET k ...b", "-SYNTAXERR Invalid dot sequence"},
      {"JSON.GET k $...b", "$[]"},
      {R"(JSON.GET k "$['e f'")", "-SYNTAXERR Invalid JSON path"},
  });
}

TEST_F(JsonCommands, Filters) {
  Session({
      {R"(JSON.SET k . '{"max":2,"a":[{"b":1,"c":[1,2]},{"b":2,"c":[3]},{"b":2.5},{"b":"x"},7],"o":{"b":1}}')",
       "+OK"},
      {"JSON.GET k '$.a[?(@.b==2)]'", R"($[{"b":2,"c":[3]}])"},
      {"JSON.GET k '$.a[?(@.b>=2)].b'", "$[2,2.5]"},
      {"JSON.GET k '$.a[?(2<@.b)].b'", "$[2.5]"},
      {"JSON.GET k '$.a[?(@.b!=2)].b'", "$[1,2.5]"},
      {"JSON.GET k '$.a[?(@.c)].b'", "$[1,2]"},
      {"JSON.GET k '$.a[?(@.b==$.max)].b'", "$[2]"},
      {"JSON.GET k '$.a[?(@.b==2||@.b==1)].b'", "$[2,1]"},
      {"JSON.GET k '$.a[?((@.b==2||@.b==1)&&@.c)].b'", "$[2,1]"},
      {"JSON.GET k '$.a[?(@.c[0]==3)].b'", "$[2]"},
      {"JSON.GET k '$.a[?(@.c[?(@==2)])].b'", "$[1]"},
      {"JSON.GET k '$.a[?(@==7)]'", "$[7]"},
      {R"(JSON.GET k "$.a[?(@['b']=='x')]")", R"($[{"b":"x"}])"},
      {"JSON.GET k '$.o[?(@.b==1)]'", R"($[{"b":1}])"},
      {"JSON.GET k '$.o[?(@.b==2)]'", "$[]"},
      {"JSON.GET k '$.a[*][?(@.b==2)].b'", "$[2]"},
      {"JSON.GET k '$.max[?(@.b)]'", "-SYNTAXERR Invalid JSON path"},
      {"JSON.GET k '$.a[?(@.b=2)]'", "-SYNTAXERR Invalid JSON path"},
      {"JSON.GET k '$.a[?(@.b==yes)]'", "-SYNTAXERR Invalid number"},
      {"JSON.GET k '$.a[?(@.b==none)]'", "-SYNTAXERR Invalid identifier"},
  });
}

TEST_F(JsonCommands, Set) {
  Session({
      {"JSON.SET k .a 1", "-SYNTAXERR A new Valkey key's path must be root"},
      {"JSON.SET k . 1 XX", "nil"},
      {R"(JSON.SET k . '{"a":{"b":1}}')", "+OK"},
      {"JSON.SET k . 1 NX", "nil"},
      {"JSON.SET k .a.c 2", "+OK"},
      {"JSON.SET k .x.y 2", "-NONEXISTENT JSON path does not exist"},
      {"JSON.SET k $.x.y 2", "-NONEXISTENT JSON path does not exist"},
      {"JSON.SET k .a.c 3 NX", "nil"},
      {"JSON.SET k .a.d 3 XX", "nil"},
      {"JSON.SET k .a.c 3 XX", "+OK"},
      {"JSON.SET k .a.b.c 3", "-ERROR Cannot insert a member into a non-object value"},
      {"JSON.SET k $.a.* 5", "+OK"},
      {"JSON.SET k $..nope 5", "nil"},
      {"JSON.SET k .a[0] 5", "-WRONGTYPE JSON element is not an array"},
      {"JSON.GET k", R"(${"a":{"b":5,"c":5}})"},
      {"JSON.SET k .a 5 maybe", "-SYNTAXERR Command syntax error"},
      {"JSON.SET k .a 5 NX XX", "-ERR wrong number of arguments for 'JSON.SET' command"},
      {"JSON.SET k .a no", "-SYNTAXERR Failed to parse JSON string due to syntax error"},
      {"JSON.SET k . no", "-SYNTAXERR Failed to parse JSON string due to syntax error"},
      {R"(JSON.SET k . '{"a":1,}')", "-SYNTAXERR Failed to parse JSON string due to syntax error"},
      {R"(JSON.SET k . '{"a":0,"b":1,"a":2}')", "+OK"},
      {"JSON.GET k", R"(${"a":2,"b":1})"},
      {"SET s x", "+OK"},
      {"JSON.SET s . 1", "-WRONGTYPE Not a JSON document key"},
      {"JSON.GET s", "-WRONGTYPE Not a JSON document key"},
  });
}

TEST_F(JsonCommands, Numbers) {
  Session({
      {R"(JSON.SET k . '[1,1.50,-0,2E5,12345678901234567890,1234567890123456789012,"s"]')", "+OK"},
      {"JSON.GET k", R"($[1,1.50,0,2E5,12345678901234567890,1234567890123456789012,"s"])"},
      {"JSON.TYPE k $.*", "[+integer, +number, +integer, +number, +number, +number, +string]"},
      {"JSON.NUMINCRBY k $.* 1",
       "$[2,2.5,1,200001,1.2345678901234567e+19,1.2345678901234568e+21,null]"},
      {"JSON.GET k", R"($[2,2.5,1,200001,1.2345678901234567e+19,1.2345678901234568e+21,"s"])"},
      {R"(JSON.SET k . '{"i":1,"d":1.5,"s":"x"}')", "+OK"},
      {"JSON.NUMINCRBY k .i 2", "$3"},
      {"JSON.NUMINCRBY k .i 0.5", "$3.5"},
      {"JSON.NUMMULTBY k .i 2", "$7"},
      {"JSON.NUMMULTBY k $.* 2", "$[14,3,null]"},
      {"JSON.NUMINCRBY k .s 1", "-WRONGTYPE JSON element is not a number"},
      {"JSON.NUMINCRBY k .nope 1", "-NONEXISTENT JSON path does not exist"},
      {"JSON.NUMINCRBY k $.nope 1", "$[]"},
      {"JSON.NUMINCRBY k .i x", "-WRONGTYPE Value is not a number"},
      {"JSON.NUMINCRBY nokey .i 1", "-NONEXISTENT Document key does not exist"},
      {"JSON.SET k .d 1.5e308", "+OK"},
      {"JSON.NUMMULTBY k .d 10", "-OVERFLOW Multiplication would overflow"},
      {"JSON.NUMINCRBY k .d 1.5e308", "-OVERFLOW Addition would overflow"},
      {"JSON.GET k", R"(${"i":14,"d":1.5e308,"s":"x"})"},
      {"JSON.SET k .i 9223372036854775807", "+OK"},
      {"JSON.NUMINCRBY k .i 1", "$9.2233720368547758e+18"},
      {"JSON.SET k .i 9007199254740992", "+OK"},
      {"JSON.NUMINCRBY k .i 1", "$9007199254740993"},
      {"JSON.NUMMULTBY k $.i 3", "$[27021597764222979]"},
      {"JSON.GET k .i", "$27021597764222979"},
  });
}

TEST_F(JsonCommands, StringsAndBooleans) {
  Session({
      {R"(JSON.SET k . '{"s":"ab","t":"c","b":true,"n":1}')", "+OK"},
      {"JSON.STRLEN k .s", ":2"},
      {"JSON.STRLEN k $.*", "[:2, :1, nil, nil]"},
      {"JSON.STRLEN k .n", "-WRONGTYPE JSON element is not a string"},
      {"JSON.STRLEN k .nope", "-NONEXISTENT JSON path does not exist"},
      {"JSON.STRLEN nokey", "nil"},
      {R"(JSON.STRAPPEND k .s '"cd"')", ":4"},
      {R"(JSON.STRAPPEND k $.* '"!"')", "[:5, :2, nil, nil]"},
      {"JSON.STRAPPEND k .s 1", "-WRONGTYPE Value is not a string"},
      {"JSON.STRAPPEND k .s x", "-SYNTAXERR Failed to parse JSON string due to syntax error"},
      {R"(JSON.STRAPPEND k .n '"x"')", "-WRONGTYPE JSON element is not a string"},
      {R"(JSON.STRAPPEND k '"x"')", "-WRONGTYPE JSON element is not a string"},
      {R"(JSON.STRAPPEND nokey '"x"')", "-NONEXISTENT Document key does not exist"},
      {"JSON.TOGGLE k .b", "$false"},
      {"JSON.TOGGLE k $.*", "[nil, nil, :1, nil]"},
      {"JSON.TOGGLE k .n", "-WRONGTYPE JSON element is not a bool"},
      {"JSON.TOGGLE k .nope", "-NONEXISTENT JSON path does not exist"},
      {"JSON.TOGGLE nokey", "-NONEXISTENT Document key does not exist"},
      {"JSON.GET k", R"(${"s":"abcd!","t":"c!","b":true,"n":1})"},
  });
}

TEST_F(JsonCommands, Arrays) {
  Session({
      {R"(JSON.SET k . '{"a":[1,2,3],"e":[],"n":1}')", "+OK"},
      {R"(JSON.ARRAPPEND k .a 4 '{"x":1}')", ":5"},
      {"JSON.ARRAPPEND k $.* 5", "[:6, :1, nil]"},
      {"JSON.ARRAPPEND k .n 5", "-WRONGTYPE JSON element is not an array"},
      {"JSON.ARRAPPEND k .nope 5", "-NONEXISTENT JSON path does not exist"},
      {"JSON.ARRAPPEND k .a x", "-SYNTAXERR Failed to parse JSON string due to syntax error"},
      {"JSON.ARRAPPEND nokey . 5", "-NONEXISTENT Document key does not exist"},
      {R"(JSON.ARRINSERT k .a 1 '"i"' '"j"')", ":8"},
      {R"(JSON.ARRINSERT k .a -1 '"l"')", ":9"},
      {"JSON.ARRINSERT k .a 99 1", "-OUTOFBOUNDARIES Array index is out of bounds"},
      {"JSON.ARRINSERT k .a x 1", "-WRONGTYPE Value is not an integer"},
      {"JSON.ARRLEN k .a", ":9"},
      {"JSON.ARRLEN k $.*", "[:9, :1, nil]"},
      {"JSON.ARRLEN k .n", "-WRONGTYPE JSON element is not an array"},
      {R"(JSON.ARRINDEX k .a '"j"')", ":2"},
      {R"(JSON.ARRINDEX k .a '{"x":1}')", ":6"},
      {"JSON.ARRINDEX k .a 1 1", ":-1"},
      {"JSON.ARRINDEX k .a 5 0 -1", ":8"},
      {"JSON.ARRINDEX k $.* 5", "[:8, :0, nil]"},
      {"JSON.ARRINDEX k .a x", "-SYNTAXERR Failed to parse JSON string due to syntax error"},
      {"JSON.ARRPOP k .a", "$5"},
      {"JSON.ARRPOP k .a 0", "$1"},
      {"JSON.ARRPOP k .a 99", R"($"l")"},
      {"JSON.ARRPOP k $.*", R"([${"x":1}, $5, nil])"},
      {"JSON.ARRPOP k .e", "nil"},
      {"JSON.ARRPOP k .n", "-WRONGTYPE JSON element is not an array"},
      {"JSON.GET k", R"(${"a":["i","j",2,3,4],"e":[],"n":1})"},
      {"JSON.ARRTRIM k .a 1 2", ":2"},
      {"JSON.ARRTRIM k $.* 0 0", "[:1, :0, nil]"},
      {"JSON.ARRTRIM k .a 5 9", ":0"},
      {"JSON.GET k", R"(${"a":[],"e":[],"n":1})"},
  });
}

TEST_F(JsonCommands, Objects) {
  Session({
      {R"(JSON.SET k . '{"a":{"x":1,"y":2},"e":{},"n":1}')", "+OK"},
      {"JSON.OBJKEYS k", "[$a, $e, $n]"},
      {"JSON.OBJKEYS k .a", "[$x, $y]"},
      {"JSON.OBJKEYS k $.*", "[[$x, $y], [], []]"},
      {"JSON.OBJKEYS k .e", "[]"},
      {"JSON.OBJKEYS k .n", "-WRONGTYPE JSON element is not an object"},
      {"JSON.OBJKEYS k .nope", "nil"},
      {"JSON.OBJKEYS nokey", "nil"},
      {"JSON.OBJLEN k .a", ":2"},
      {"JSON.OBJLEN k $.*", "[:2, :0, nil]"},
      {"JSON.OBJLEN k .n", "-WRONGTYPE JSON element is not an object"},
      {"JSON.OBJLEN k .nope", "-NONEXISTENT JSON path does not exist"},
  });
}

TEST_F(JsonCommands, DeleteAndClear) {
  Session({
      {R"(JSON.SET k . '{"a":{"a":1,"b":2},"l":[0,1,2,3],"n":7,"t":true,"s":"x","d":1.5,"z":null}')",
       "+OK"},
      {"JSON.DEL k $.l[0,2]", ":2"},
      {"JSON.DEL k $..a", ":2"},
      {"JSON.DEL k .nope", ":0"},
      {"JSON.DEL k $.nope", ":0"},
      {"JSON.GET k", R"(${"l":[1,3],"n":7,"t":true,"s":"x","d":1.5,"z":null})"},
      {"JSON.CLEAR k $.*", ":5"},
      {"JSON.GET k", R"(${"l":[],"n":0,"t":false,"s":"","d":0.0,"z":null})"},
      {"JSON.CLEAR k .nope", ":0"},
      {"JSON.CLEAR k", ":1"},
      {"JSON.GET k", "${}"},
      {"JSON.CLEAR nokey", "-NONEXISTENT Document key does not exist"},
      {"JSON.FORGET k", ":1"},
      {"JSON.DEL k", ":0"},
      {"EXISTS k", ":0"},
  });
}

TEST_F(JsonCommands, SeveralKeys) {
  Session({
      {R"(JSON.MSET a . '{"x":1}' b . '{"x":2}' a .y 3)", "-SYNTAXERR Command syntax error"},
      {"JSON.MGET a b nokey .x", "[nil, nil, nil]"},
      {"JSON.MGET a b nokey $.y", "[nil, nil, nil]"},
      {"JSON.MGET a b .y", "[nil, nil]"},
      {"JSON.MSET a .x 5 nokey .x 5", "-SYNTAXERR Command syntax error"},
      {"JSON.MSET a .x 5 b . no", "-SYNTAXERR Command syntax error"},
      {"JSON.MSET a .x", "-ERR wrong number of arguments for 'JSON.MSET' command"},
      {"JSON.GET a", "nil"},
      {"SET s x", "+OK"},
      {"JSON.MGET a s .x", "-WRONGTYPE Not a JSON document key"},
  });
}

TEST_F(JsonCommands, SeveralAreSetOrNone) {
  Session({
      {R"(JSON.MSET a . '{"n":1}' b . '{"n":1}')", "+OK"},
      {"JSON.MSET new . 5 a .n.x 2", "-ERROR Cannot insert a member into a non-object value"},
      {"JSON.MSET new . 5 a $..nope 2", "-NONEXISTENT JSON path does not exist"},
      {"JSON.MSET a .n 5 b .x.y 2", "-NONEXISTENT JSON path does not exist"},
      {"JSON.MSET a .n 5 b .n no", "-SYNTAXERR Failed to parse JSON string due to syntax error"},
      {"EXISTS new", ":0"},
      {"JSON.MGET a b .", R"([${"n":1}, ${"n":1}])"},
      // What the command's own changes make impossible is passed over.
      {"JSON.MSET a . [1] a .n 2 b .n 3", "+OK"},
      {"JSON.MGET a b .", R"([$[1], ${"n":3}])"},
  });
  options().json_max_path_limit = 2;
  Session({
      {"JSON.MSET a . 1 b .n [[1]]", "-LIMIT Document path nesting limit is exceeded"},
      {"JSON.MGET a b .", R"([$[1], ${"n":3}])"},
  });
}

TEST_F(JsonCommands, NamesMayBePartsOfPointers) {
  Session({
      {R"(JSON.SET k . '{"b/c":0,"t~e":1,"x~1y":2}')", "+OK"},
      {"JSON.SET k $.b~1c 5", "+OK"},
      {"JSON.NUMINCRBY k $.b~1c 1", "$[6]"},
      {"JSON.GET k $.b~1c", "$[6]"},
      {"JSON.GET k $.b/c", "$[6]"},
      {"JSON.GET k .t~0e", "$1"},
      {R"(JSON.GET k '$["t~0e","b~1c"]')", "$[1,6]"},
      {"JSON.GET k $.x~1y", "$[2]"},  // its own name comes first
      {"JSON.SET k $.new~1one 3", "+OK"},
      {"JSON.SET k $.odd~2 4", "+OK"},
      {"JSON.GET k", R"(${"b/c":6,"t~e":1,"x~1y":2,"new/one":3,"odd~2":4})"},
      {"JSON.DEL k $.new~1one", ":1"},
      {R"(JSON.SET k . '[{"a/b":1},{"a/b":2}]')", "+OK"},
      {"JSON.GET k '$[?(@.a~1b==2)]'", R"($[{"a/b":2}])"},
  });
}

TEST_F(JsonCommands, EscapesInQuotes) {
  Session({
      {R"(JSON.SET k . '{"a\\":1,"b/c":2,"é":3,"q\'":4,"😀":5}')", "+OK"},
      {R"(JSON.GET k '$["a\\"]')", "$[1]"},
      {R"(JSON.GET k '$["b\/c"]')", "$[2]"},
      {R"(JSON.GET k '$["q\'"]')", "$[4]"},
      {R"(JSON.GET k '$[\'b\/c\']')", "$[2]"},
      {R"(JSON.GET k '$[\'\u00e9\']')", "$[3]"},
      {R"(JSON.GET k '$[\'\ud83d\ude00\']')", "$[5]"},
      {R"(JSON.GET k '$[\'a\\\']')", "$[1]"},
  });
}

TEST_F(JsonCommands, Look) {
  Session({
      {R"(JSON.SET k . '{"a":[1,1.5,"x",true,null,{"b":[]}]}')", "+OK"},
      {"JSON.TYPE k", "+object"},
      {"JSON.TYPE k $.a[*]", "[+integer, +number, +string, +boolean, +null, +object]"},
      {"JSON.TYPE k .a", "+array"},
      {"JSON.TYPE k .nope", "nil"},
      {"JSON.TYPE k $.nope", "[]"},
      {"JSON.TYPE nokey", "nil"},
      {"JSON.RESP k", "[+{, [$a, [+[, :1, $1.5, $x, +true, nil, [+{, [$b, [+[]]]]]]"},
      {"JSON.RESP k $.a[0,1]", "[:1, $1.5]"},
      {"JSON.RESP k .nope", "-NONEXISTENT JSON path does not exist"},
      {"JSON.RESP k $.nope", "[]"},
      {"JSON.DEBUG FIELDS k", ":8"},
      {"JSON.DEBUG FIELDS k $.a[*]", "[:1, :1, :1, :1, :1, :1]"},
      {"JSON.DEBUG DEPTH k", ":3"},
      {"JSON.DEBUG DEPTH nokey", "nil"},
      {"JSON.DEBUG MAX-DEPTH-KEY", "[:3, $k]"},
      {"TYPE k", "+ReJSON-RL"},
      {"OBJECT ENCODING k", "$raw"},
  });
}

TEST_F(JsonCommands, Merge) {
  Session({
      {"JSON.MERGE k .a 1", "-SYNTAXERR A new Valkey key's path must be root"},
      {R"(JSON.MERGE k $ '{"a":{"b":1,"gone":null},"c":[1]}')", "+OK"},
      {"JSON.GET k", R"(${"a":{"b":1},"c":[1]})"},
      {R"(JSON.MERGE k $ '{"a":{"b":null,"d":{"e":2,"f":null}},"c":{"g":[null]}}')", "+OK"},
      {"JSON.GET k", R"(${"a":{"d":{"e":2}},"c":{"g":[null]}})"},
      {R"(JSON.MERGE k $.a.d '{"h":3}')", "+OK"},
      {"JSON.MERGE k .new 4", "+OK"},
      {"JSON.MERGE k .c null", "+OK"},
      {"JSON.GET k", R"(${"a":{"d":{"e":2,"h":3}},"new":4})"},
      {"JSON.MERGE k $ 5", "+OK"},
      {"JSON.GET k", "$5"},
  });
}

TEST_F(JsonCommands, Limits) {
  options().json_max_path_limit = 3;
  Session({
      {"JSON.SET k . [[[[1]]]]", "-LIMIT Document path nesting limit is exceeded"},
      {"JSON.SET k . [[[1]]]", "+OK"},
      {"JSON.SET k [0][0][0] 2", "+OK"},
      {"JSON.SET k [0][0][0] [2]", "-LIMIT Document path nesting limit is exceeded"},
      {"JSON.ARRAPPEND k [0][0] [[2]]", "-LIMIT Document path nesting limit is exceeded"},
  });
  options().json_max_document_size = 2000;
  const std::string text = '"' + std::string(3000, 'x') + '"';
  const auto too_large = IsError("LIMIT Document size limit is exceeded");
  EXPECT_THAT(RunWords({"JSON.SET", "k", ".", text}), too_large);
  EXPECT_THAT(RunWords({"JSON.SET", "k", ".[0]", text}), too_large);
  EXPECT_THAT(Run("JSON.GET k"), IsBulk("[[[2]]]"));
  session().from_primary = true;
  EXPECT_THAT(RunWords({"JSON.SET", "k", ".[0]", text}), IsOk());
}

// A fiber's stack is small.
TEST_F(JsonCommands, DeepTextsNeedNoStack) {
  constexpr int64_t kDepth = 100'000;
  options().json_max_path_limit = 2 * kDepth;
  const std::string text = std::string(kDepth, '[') + std::string(kDepth, ']');
  EXPECT_THAT(RunWords({"JSON.SET", "k", ".", text}), IsOk());
  EXPECT_THAT(Run("JSON.GET k"), IsBulk(text));
  EXPECT_THAT(Run("JSON.DEBUG DEPTH k"), IsInt(kDepth - 1));
  EXPECT_THAT(Run("COPY k copy"), IsInt(1));
  EXPECT_THAT(Run("JSON.DEL k"), IsInt(1));
  EXPECT_THAT(Run("JSON.GET copy"), IsBulk(text));
}

TEST_F(JsonCommands, NamesOfMembersThatAreGoneAreForgotten) {
  Run("JSON.SET k . {}");
  for (int i = 0; i < 20'000; ++i) {
    Run(fmt::format("JSON.SET k .member{} 1", i));
    Run(fmt::format("JSON.DEL k .member{}", i));
  }
  EXPECT_THAT(Run("JSON.GET k"), IsBulk("{}"));
  EXPECT_LT(Run("JSON.DEBUG MEMORY k").integer, 20'000);
}

TEST_F(JsonCommands, MembersAreFoundInBigObjects) {
  Run("JSON.SET k . {}");
  for (int i = 0; i < 600; ++i) Run(fmt::format("JSON.SET k .member{} {}", i, i));
  for (int i = 0; i < 600; i += 7) {
    EXPECT_THAT(Run(fmt::format("JSON.GET k .member{}", i)), IsBulk(std::to_string(i)));
    if (i % 5 == 0) Run(fmt::format("JSON.DEL k .member{}", i + 1));
    EXPECT_THAT(Run(fmt::format("JSON.TYPE k $.member{}", i + 1)),
                ::testing::Field(&ReplyValue::items, ::testing::SizeIs(i % 5 == 0 ? 0 : 1)));
  }
}

}  // namespace
}  // namespace norn
