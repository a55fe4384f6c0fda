#include "engine/search/request.h"

#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/search/testing.h"
#include "engine/search/text/unicode.h"

namespace norn::search {
namespace {

using ::testing::HasSubstr;

std::string Shown(const Value& value) {
  if (value.kind != Value::Kind::kList) return value.is_nil() ? "nil" : value.ToText();
  std::string text = "[";
  for (const Value& item : value.list) text += Shown(item) + ",";
  return text + "]";
}

std::string Evaluated(std::string_view text) {
  const auto none = [](std::string_view) { return std::optional<size_t>(); };
  const absl::StatusOr<Expression> expression = Expression::Parse(text, {{"p", "7"}}, none);
  return expression.ok() ? Shown(expression->Evaluate({}))
                         : std::string(expression.status().message());
}

TEST(Expressions, Evaluate) {
  // clang-format off
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"1+2*3-4/8", "6.5"}, {"2-3-4", "-5"}, {"1<2 && 2<1 || !0", "1"}, {"7%4", "3"}, {"1/0", "inf"}, {"-1/0", "-inf"}, {"0/0", "nan"}, {"$p*-1e2", "-700"},
      {"'a'+1", "nil"}, {"'10'>9", "1"}, {"'10'>'9'", "0"}, {"'a'==1", "0"}, {"'a'!=1", "1"}, {"1/3", "0.333333333333"},
      {"substr('hello',-4,-1)", "ell"}, {"contains('aaa','aa')", "2"}, {"upper('café')", "CAFÉ"},
      {"format('%s%%-%s',1,NULL)", "1%-(null)"}, {"format('%d',1)", "nil"}, {"split('a, b,,')", "[a,b,]"},
      {"case(exists(NULL),1,2)", "2"}, {"geodistance('0,0',0,1)", "111226.3"},
      {"timefmt(1709210096)", "2024-02-29T12:34:56Z"}, {"timefmt(1709210096,'%a %e %B %j')", "Thu 29 February 060"},
      {"parsetime('29 feb 24 12:34','%d %b %y %R')", "1709210040"}, {"parsetime('13','%m')", "nil"},
      {"month(1709210096)", "1706745600"}, {"dayofweek(1709210096)", "4"}, {"year(-1)", "nil"}};
  // clang-format on
  for (const auto& [text, result] : cases) EXPECT_EQ(Evaluated(text), result) << text;
}

TEST(Expressions, ErrorsSayWhatIsWrong) {
  EXPECT_EQ(Evaluated("1+"), "Syntax error at offset 2: expected a value");
  EXPECT_THAT(Evaluated("nope(1)"), HasSubstr("unknown function 'nope'"));
  EXPECT_THAT(Evaluated("abs(1,2)"), HasSubstr("wrong number of arguments"));
  EXPECT_THAT(Evaluated("@x"), HasSubstr("Property 'x' not loaded"));
  EXPECT_THAT(Evaluated(std::string(100'000, '(')), HasSubstr("nested too deeply"));
}

TEST(Letters, ChangeCaseBeyondAscii) {
  EXPECT_EQ(text::ToLower("ÀŁŸ ΆΩ ЁЯ Ա Ế 中 \xff×"), "àłÿ άω ёя ա ế 中 \xff×");
  EXPECT_EQ(text::ToUpper("àłÿ άω ёя ա ế 中 \xff÷"), "ÀŁŸ ΆΩ ЁЯ Ա Ế 中 \xff÷");
}

TEST(Requests, ErrorsSayWhatIsWrong) {
  // clang-format off
  const std::pair<std::string, std::string_view> cases[] = {
      {"'\"a b'", "expected '\"'"}, {"%%a%", "expected '%'"}, {"%%%%a%%%%", "1 to 3 '%'"}, {"@x|n:a", "Unknown TEXT field 'n'"},
      {"@x:{a}", "expected words"}, {"'@x:\"\"'", "INDEXEMPTY"}, {"cat=>{$weight:-1}", "out of range"}, {"a LANGUAGE x", "No such language"},
      {"a SCORER x", "SCORER must be"}, {"a EXPLAINSCORE", "needs WITHSCORES"}, {"a HIGHLIGHT FIELDS 1 n", "Unknown TEXT field"},
      {"* FILTER n '1] x @n:[1' 2", "FILTER needs"}, {"$p|$p PARAMS 2 p " + std::string(600'000, '.'), "more than 1 MB"},
      {"@nope:{a}", "Unknown field 'nope'"}, {"@n:{a}", "expected '[' for a NUMERIC field"}, {"'@n:[1 x]'", "expected a number"},
      {"'@t:{a} |'", "Syntax error at offset 8"}, {"@t:{}", "expected a tag"}, {"@t:{$p}", "No such parameter 'p'"},
      {"ismissing(@t)", "INDEXMISSING"}, {"'@g:[200 0 1 km]'", "Invalid longitude"},
      {"'*=>[KNN 1 @v $q]' PARAMS 2 q abc", "blob size (3) does not match index's expected size (2)"},
      {"'*=>[KNN 101 @v $q]' PARAMS 2 q ab", "search.max-vector-knn"}, {"'*=>[KNN 1 @v $q AS n]' PARAMS 2 q ab", "already exists"},
      {std::string(900, '('), "nested too deeply"}, {std::string(1001, '('), "search.query-string-bytes"},
      {"* LIMIT 91 10", "search.max-results"}, {"* SORTBY v", "no VECTOR field"}, {"* RETURN 2 n", "RETURN needs a count"},
      {"* NOPE", "Unknown argument 'NOPE'"}};
  // clang-format on
  for (const auto& [text, error] : cases) {
    const Line line(text);
    const absl::Status status =
        ParseSearch(line.args(), SampleDefinition(), {1000, 100, 100}).status();
    EXPECT_THAT(std::string(status.message()), HasSubstr(std::string(error))) << text;
  }
}

TEST(Requests, AndBindsTighterThanOr) {
  const Definition definition = SampleDefinition();
  const Query query = ParseQuery("-@t:{a\\ b} AND @n:[1] | @t:{*C}", definition, {}).value();
  EXPECT_EQ(Explain(query, definition),
            "UNION {\n  INTERSECT {\n    NOT {\n      TAG @t {a b}\n    }\n"
            "    NUMERIC {1 <= @n <= 1}\n  }\n  TAG @t {*c}\n}\n");
}

TEST(Requests, AGroupLendsItsFieldToValues) {
  const Definition definition = SampleDefinition();
  const Query query = ParseQuery("@t:({a} | -{w'b?'}) @n:([1])", definition, {}).value();
  EXPECT_EQ(Explain(query, definition),
            "INTERSECT {\n  UNION {\n    TAG @t {a}\n    NOT {\n      TAG @t {w'b?'}\n    }\n  }\n"
            "  NUMERIC {1 <= @n <= 1}\n}\n");
}

TEST(Requests, WordsBecomeTerms) {
  const Definition definition =
      ParseDefinition(
          Line("idx SCHEMA x TEXT y TEXT __SYNONYMS g 3 TV telly 'the small screen'").args())
          .value();
  const auto explained = [&](std::string_view text) {
    return Explain(ParseQuery(text, definition, {{"p", "Wi-Fi"}}).value(), definition);
  };
  EXPECT_EQ(explained("the | -(of)"), "<EMPTY>\n");
  EXPECT_EQ(explained("@y:cats=>{$weight: 2} and"), "TEXT @y {cats|+cat} weight 2\n");
  EXPECT_EQ(explained("@x:$p*"), "INTERSECT {\n  TEXT @x {wi|+wi}\n  TEXT @x {fi*}\n}\n");
  EXPECT_EQ(
      explained("@x:tv"),
      "UNION {\n  INTERSECT SLOP 0 INORDER {\n    TEXT @x {small}\n    TEXT @x {screen}\n  }\n"
      "  TEXT @x {tv|telly|+tv|+telli}\n}\n");
}

std::string Joined(const std::vector<std::string>& args) {
  return fmt::format("{}", fmt::join(args, " "));
}

TEST(Requests, OtherNodesGetDialect1AsDialect2) {
  const auto parsed = [](std::string_view text, const RequestLimits& limits) {
    const Line line(text);
    const SearchRequest request = ParseSearch(line.args(), SampleDefinition(), limits).value();
    return Explain(request.selection.query, SampleDefinition()) + Joined(request.portable_args);
  };
  const std::string grouped = parsed("'-(b c)'", {});
  const std::string plain = parsed("'-b c'", {});
  EXPECT_NE(plain, grouped);
  EXPECT_EQ(parsed("'-b c' DIALECT 1", {}), grouped + "-(b c) DIALECT 1");
  EXPECT_EQ(parsed("'-b c'", {.default_dialect = 1}), grouped + "-(b c)");
  EXPECT_EQ(parsed("'-b c' DIALECT 2", {.default_dialect = 1}), plain);
  EXPECT_EQ(parsed("'-b $p' DIALECT 1 PARAMS 2 p c", {}), plain);
  EXPECT_EQ(parsed("'-b c' DIALECT 1", {.is_portable = true}), plain);
  EXPECT_EQ(parsed("'-b c'", {.default_dialect = 3}), plain + "-b c DIALECT 3");
  EXPECT_EQ(parsed("''", {}), "<EMPTY>\n");
}

TEST(Requests, TagsAreFoldedAsWordsAre) {
  const Definition definition = SampleDefinition();
  for (const auto& [stored, asked] :
       {std::pair{"Straße", "STRASSE"}, {"οδός", "ΟΔΌΣ"}, {"Ștefan", "șTEFAN"}, {"ᲐᲑ", "აბ"}}) {
    FieldValues values;
    ASSERT_TRUE(AddText(definition.fields[1], stored, &values));
    const Query query = ParseQuery(fmt::format("@t:{{{}}}", asked), definition, {}).value();
    EXPECT_EQ(Explain(query, definition), fmt::format("TAG @t {{{}}}\n", values.tags.at(0)));
  }
}

TEST(Requests, AnEmojiIsAWord) {
  const Definition definition = SampleDefinition();
  EXPECT_EQ(Explain(ParseQuery("🍕🇳🇴", definition, {}, {.verbatim = true}).value(), definition),
            Explain(ParseQuery("🍕 🇳🇴", definition, {}, {.verbatim = true}).value(), definition));
  EXPECT_EQ(ParseQuery("x🍕🇳🇴", definition, {}).value().terms.size(), 3u);
}

TEST(Definitions, AreStoredWithoutWhatEarlierReleasesRefuse) {
  const Line line(
      "idx SCHEMA x TEXT PHONETIC dm:en SORTABLE v VECTOR SVS-VAMANA 12 TYPE FLOAT32 DIM 4 "
      "DISTANCE_METRIC L2 GRAPH_MAX_DEGREE 40 SEARCH_WINDOW_SIZE 30 COMPRESSION LVQ8 n NUMERIC");
  const Definition definition = ParseDefinition(line.args()).value();
  EXPECT_EQ(Joined(definition.args.ToVector()),
            "idx SCHEMA x TEXT SORTABLE v VECTOR HNSW 14 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2 "
            "M 20 EF_CONSTRUCTION 200 EF_RUNTIME 30 EPSILON 0.01 n NUMERIC");
  for (const Inexact id : {Inexact::kPhonetic, Inexact::kVamana, Inexact::kVamanaOption}) {
    EXPECT_TRUE(definition.inexact.Has(id));
  }
  EXPECT_TRUE(SampleDefinition().inexact.empty());
}

TEST(Definitions, AnAddedFieldMustNotReadAsAnOptionOfTheLastOne) {
  EXPECT_EQ(WithFields(SampleDefinition(), Line("y TAG").args())->fields.size(), 6u);
  EXPECT_FALSE(WithFields(SampleDefinition(), Line("sortable TAG").args()).ok());
  EXPECT_FALSE(WithFields(SampleDefinition(), Line("n TAG").args()).ok());
}

// Pushes the rows from `first` up to `end`: n is their number, and t is "even" or "odd".
void PushRows(const AggregateRequest& request, int first, int end, Pipeline& pipeline) {
  for (int n = first; n < end; ++n) {
    Row row;
    for (const Source& source : request.sources) {
      row.values.push_back(source.identifier == "n"   ? Value::Number(n)
                           : source.identifier == "t" ? Value::Text(n % 2 == 0 ? "even" : "odd")
                                                      : Value());
    }
    if (!pipeline.Push(std::move(row))) break;
  }
}

// Runs the stages over 20 rows.
std::string Aggregated(const std::string& stages, size_t rows_max = 100) {
  const Line line("* " + stages);
  const auto request = ParseAggregate(line.args(), SampleDefinition(), {});
  if (!request.ok()) return std::string(request.status().message());
  Pace pace;
  Pipeline pipeline(request->stages, rows_max, pace);
  PushRows(*request, 0, 20, pipeline);
  std::string text;
  for (const Row& row : pipeline.Finish()) text += Shown(Value::List(row.values));
  return pipeline.has_too_many_rows() ? "too many" : text;
}

TEST(Aggregations, StagesRunInTheirOrder) {
  EXPECT_EQ(Aggregated("FILTER @n>16 APPLY @n*2 AS d"), "[17,34,][18,36,][19,38,]");
  EXPECT_EQ(Aggregated("SORTBY 4 @t DESC @n DESC LIMIT 9 2"), "[odd,1,][even,18,]");
  EXPECT_EQ(Aggregated("LIMIT 2 2 SORTBY 2 @n DESC"), "[3,][2,]");
  EXPECT_EQ(Aggregated("SORTBY 1 @n MAX 2"), "[0,][1,]");
  EXPECT_EQ(Aggregated("SORTBY 1 @n MAX 2 LIMIT 1 3"), "[1,][2,][3,]");
  EXPECT_EQ(
      Aggregated("GROUPBY 1 @t REDUCE SUM 1 @n AS s APPLY @s/10 AS a GROUPBY 0 REDUCE TOLIST 1 @a"),
      "[[9,10,],]");
  EXPECT_EQ(Aggregated("APPLY \"split('a,b')\" AS l GROUPBY 2 @l @x REDUCE COUNT 0"),
            "[a,nil,20,][b,nil,20,]");
  EXPECT_EQ(Aggregated("GROUPBY 1 @n", 19), "too many");
  EXPECT_THAT(Aggregated("GROUPBY 1 @t FILTER @n"), HasSubstr("Property 'n' not loaded"));
}

TEST(Aggregations, TheTotalCountsRowsBeforeTheLastSortAndLimit) {
  const std::pair<std::string, size_t> cases[] = {{"SORTBY 1 @n", 20},
                                                  {"SORTBY 1 @n MAX 2 APPLY 1 AS x", 20},
                                                  {"FILTER @n>4 SORTBY 1 @n LIMIT 3 2", 15},
                                                  {"GROUPBY 1 @n LIMIT 0 3", 20},
                                                  {"GROUPBY 1 @t LIMIT 0 0", 2},
                                                  {"SORTBY 1 @n MAX 7 GROUPBY 1 @n LIMIT 0 3", 7},
                                                  {"SORTBY 1 @n MAX 7 FILTER @n>4", 2},
                                                  {"LIMIT 2 3 WITHCOUNT", 20},
                                                  {"LIMIT 2 3", 3}};
  for (const auto& [stages, total] : cases) {
    const Line line("* " + stages);
    const AggregateRequest request = ParseAggregate(line.args(), SampleDefinition(), {}).value();
    Pace pace;
    Pipeline pipeline(request.stages, 100, pace);
    PushRows(request, 0, 20, pipeline);
    const size_t rows = pipeline.Finish().size();
    EXPECT_EQ(pipeline.Total().value_or(rows), total) << stages;
  }
}

TEST(Aggregations, ASortableFieldGroupsWithoutItsCase) {
  const std::pair<std::string, std::string> cases[] = {
      {"SCHEMA t TAG SORTABLE", "[red,2,]"},
      {"SCHEMA t TAG SORTABLE UNF", "[Red,1,][red,1,]"},
      {"SCHEMA t TAG", "[Red,1,][red,1,]"},
      {"ON JSON SCHEMA $.t AS t TAG SORTABLE", "[Red,1,][red,1,]"}};
  for (const auto& [schema, groups] : cases) {
    const Definition definition = ParseDefinition(Line("idx " + schema).args()).value();
    const Line line("* GROUPBY 1 @t REDUCE COUNT 0");
    const AggregateRequest request = ParseAggregate(line.args(), definition, {}).value();
    Pace pace;
    Pipeline pipeline(request.stages, 100, pace);
    for (const char* const tag : {"Red", "red"}) pipeline.Push({{Value::Text(tag)}});
    std::string text;
    for (const Row& row : pipeline.Finish()) text += Shown(Value::List(row.values));
    EXPECT_EQ(text, groups) << schema;
  }
}

TEST(Aggregations, OnlyTheBytesOfTheResultStayTaken) {
  for (const char* const stages :
       {"APPLY concat(@t,@t) AS c FILTER @n>3 LIMIT 2 5",
        "APPLY split(@t,'e') AS l SORTBY 2 @n DESC MAX 3",
        "APPLY split(@t,'e') AS l GROUPBY 2 @l @t REDUCE TOLIST 1 @n REDUCE QUANTILE 2 @n 0.5 "
        "REDUCE RANDOM_SAMPLE 2 @t 3 REDUCE FIRST_VALUE 4 @t BY @n DESC"}) {
    const std::string text = std::string("* LOAD 2 n t ") + stages;
    std::vector<std::string_view> args;
    for (std::string_view rest = text; !rest.empty();) {
      args.push_back(rest.substr(0, rest.find(' ')));
      rest.remove_prefix(std::min(args.back().size() + 1, rest.size()));
    }
    const auto request = ParseAggregate(args, SampleDefinition(), {});
    ASSERT_TRUE(request.ok()) << request.status();
    RequestBudget budget;
    Pace pace;
    pace.set_budget(&budget);
    Pipeline pipeline(request->stages, 100, pace);
    for (int n = 0; n < 20; ++n) {
      Row row{{Value::Number(n), Value::Text(n % 2 == 0 ? "seventeen" : "one")}};
      row.values.resize(request->sources.size());
      pipeline.Push(std::move(row));
    }
    size_t bytes = 0;
    for (const Row& row : pipeline.Finish()) bytes += BytesOf(row);
    EXPECT_GT(bytes, 0u) << stages;
    EXPECT_EQ(budget.used(), bytes) << stages;
  }
}

TEST(Aggregations, Reducers) {
  EXPECT_EQ(
      Aggregated("GROUPBY 0 REDUCE MIN 1 @n REDUCE MAX 1 @n REDUCE AVG 1 @n REDUCE STDDEV 1 @n "
                 "REDUCE QUANTILE 2 @n 0.5 REDUCE COUNT_DISTINCT 1 @t "
                 "REDUCE FIRST_VALUE 4 @t BY @n DESC REDUCE AVG 1 @x"),
      "[0,19,9.5,5.9160797831,9,2,odd,nil,]");
  EXPECT_EQ(Aggregated("GROUPBY 0 REDUCE MIN 1 @x REDUCE MAX 1 @x"), "[inf,-inf,]");
  EXPECT_EQ(Aggregated("GROUPBY 0 REDUCE COLLECT 11 FIELDS 2 @n @t SORTBY 2 @n DESC LIMIT 1 2"),
            "[[[n,18,t,even,],[n,17,t,odd,],],]");
  EXPECT_EQ(Aggregated("GROUPBY 0 REDUCE COLLECT 4 FIELDS 1 @t DISTINCT"),
            "[[[t,even,],[t,odd,],],]");
}

}  // namespace
}  // namespace norn::search
