// The corners of the TS commands. series_model_test.cc has the common cases, drawn at random.

#include <bit>
#include <cmath>
#include <string>

#include "engine/command/effect_testing.h"
#include "engine/families/timeseries/sample.h"
#include "engine/families/timeseries/series_list.h"
#include "engine/types/dataset_digest.h"

namespace norn {
namespace {

class TimeSeries : public EffectTest {
 protected:
  // Creates a series of "time value" pairs.
  void Fill(const std::string& key, std::string_view samples, const std::string& options = "") {
    Run("TS.CREATE " + key + " " + options);
    std::vector<std::string> words;
    CHECK(SplitWords(samples, &words));
    for (size_t at = 0; at < words.size(); at += 2) {
      EXPECT_EQ(RunWords({"TS.ADD", key, words[at], words[at + 1]}).text, "");
    }
  }
  // Returns the texts and integers of a reply, without its structure.
  static std::string Bare(const ReplyValue& reply) {
    std::string text = reply.null          ? "nil"
                       : reply.kind == ':' ? std::to_string(reply.integer)
                                           : reply.text;
    for (const ReplyValue& item : reply.items) {
      const std::string more = Bare(item);
      text += (text.empty() || more.empty() ? "" : " ") + more;
    }
    return text;
  }
  void ExpectReplies(std::initializer_list<Step> steps) {
    for (const Step& step : steps) EXPECT_EQ(Bare(Run(step.line)), step.reply) << step.line;
  }
  std::string InfoOf(const std::string& key, std::string_view field) {
    const ReplyValue info = Run("TS.INFO " + key);
    for (size_t at = 0; at < info.items.size(); at += 2) {
      if (info.items[at].text == field) return Bare(info.items[at + 1]);
    }
    return info.text;
  }
  void Configure(std::vector<std::string> words) {
    node().config_value.modules.push_back({std::move(words), "", 0, ""});
  }
};

TEST_F(TimeSeries, RefusesBadArguments) {
  Fill("k", "5 1");
  Run("SET s v");
  for (const Step& step : std::initializer_list<Step>{
           {"TS.CREATE k", "key already exists"},
           {"TS.CREATE n CHUNK_SIZE 50", "multiple of 8"},
           {"TS.CREATE n LABELS a", "Couldn't parse LABELS"},
           {"TS.CREATE n RETENSION 5", "unknown argument \"RETENSION\""},
           {"TS.ADD n 1 inf", "invalid value"},
           {"TS.ADD n -1 1", "must be a nonnegative integer"},
           {"TS.ADD s 1 1", "the key is not a TSDB key"},
           {"TS.GET s", "WRONGTYPE"},
           {"TS.GET n", "the key does not exist"},
           {"TS.INCRBY k 1 TIMESTAMP", "invalid timestamp"},
           {"TS.RANGE k x +", "wrong fromTimestamp"},
           {"TS.RANGE k - + AGGREGATION avg 0", "greater than zero"},
           {"TS.RANGE k - + ALIGN 0", "only be used with AGGREGATION"},
           {"TS.RANGE k - + ALIGN start AGGREGATION avg 5", "explicit start"},
           {"TS.RANGE k - + AGGREGATION avg 5 TIMEZONE UTC", "needs buckets by calendar"},
           {"TS.RANGE k - + AGGREGATION avg 1day TIMEZONE Mars", "unknown TIMEZONE"},
           {"TS.MGET FILTER a!=1", "at least one matcher"},
           {"TS.MGET FILTER a", "failed parsing labels"},
           {"TS.MRANGE - + FILTER a=1 GROUPBY a REDUCE twa", "Invalid reducer type"},
           {"TS.NRANGE 9 k - +", "wrong number"},
           {"TS.CREATERULE k k AGGREGATION avg 5", "should be different"}}) {
    EXPECT_THAT(Run(step.line).text, ::testing::HasSubstr(std::string(step.reply))) << step.line;
  }
}

TEST_F(TimeSeries, ResolvesNanAndIgnoresCloseSamples) {
  Fill("k", "1 nan 2 5", "LABELS retention long DUPLICATE_POLICY LAST IGNORE 5 1");
  EXPECT_EQ(Run("TS.ADD k 1 3 ON_DUPLICATE SUM").kind, '-');
  ExpectReplies({{"TS.ADD k 1 3 ON_DUPLICATE FIRST", "1"},
                 {"TS.ADD k 2 nan", "2"},
                 {"TS.ADD k 7 5.5", "2"},
                 {"TS.ADD k 8 5.5", "8"},
                 {"TS.RANGE k - +", "1 3 2 5 8 5.5"}});
  EXPECT_EQ(InfoOf("k", "labels"), "retention long");
}

TEST_F(TimeSeries, AggregatesWithStableArithmetic) {
  Fill("k", "1 1e16 2 1 3 1 4 -1e16 11 1000000001 12 nan 13 1000000003 21 1.7e308 22 1.7e308");
  ExpectReplies({{"TS.RANGE k 0 9 AGGREGATION sum 10", "0 2"},
                 {"TS.RANGE k 10 19 AGGREGATION var.p,var.s,range,countnan,countall,median,p25 10",
                  "10 1 2 2 1 3 1000000002 1000000001.5"},
                 {"TS.RANGE k 20 + AGGREGATION avg 10", "20 1.7e+308"},
                 {"TS.REVRANGE k - + COUNT 1 AGGREGATION countnan 10", "10 1"}});
}

TEST_F(TimeSeries, FillsGapsBetweenItsFirstAndLastSample) {
  Fill("k", "15 1 17 4 45 3");
  ExpectReplies(
      {{"TS.RANGE k 0 100 AGGREGATION sum,max,last 10 EMPTY",
        "10 5 4 4 20 0 NaN 4 30 0 NaN 4 40 3 3 3"},
       {"TS.REVRANGE k 0 100 COUNT 2 AGGREGATION last 10 EMPTY", "40 3 30 4"},
       {"TS.RANGE k 20 39 AGGREGATION last 10 EMPTY BUCKETTIMESTAMP ~", "25 4 35 4"},
       {"TS.RANGE k 18 39 AGGREGATION last 10 EMPTY", "10 4 20 4 30 4"},
       {"TS.REVRANGE k 30 44 AGGREGATION last 10 EMPTY", "40 4 30 4"},
       {"TS.RANGE k 50 90 AGGREGATION sum 10 EMPTY", ""},
       {"TS.RANGE k 16 50 ALIGN start AGGREGATION count 20 BUCKETTIMESTAMP +", "36 1 56 1"},
       {"TS.RANGE k - + ALIGN 20 AGGREGATION count 30", "0 2 20 1"},
       {"TS.RANGE k - + FILTER_BY_TS 45 15 FILTER_BY_VALUE 2 9", "45 3"}});
}

TEST_F(TimeSeries, ASumOfGapsIsAGap) {
  Fill("a", "5 1 25 2", "LABELS l x");
  Fill("b", "5 3 35 4", "LABELS l x");
  ExpectReplies({{"TS.MRANGE - + AGGREGATION avg 10 EMPTY FILTER l=x GROUPBY l REDUCE sum",
                  "l=x 0 4 10 NaN 20 2 30 4"},
                 {"TS.QUERYINDEX l=x l=()", ""},
                 {"TS.QUERYINDEX l=x l!=()", "a b"}});
}

TEST_F(TimeSeries, ShowsSamplesOfAUsualSizeWithoutAnExponent) {
  Fill("k", "1 21001.0000002 2 1e-7 3 1e20");
  ExpectReplies({{"TS.RANGE k - +", "1 21001.0000002 2 1e-7 3 1e+20"}});
}

TEST_F(TimeSeries, ATwaRuleAgreesWithTheQueryWhenANanClosesItsBucket) {
  Fill("k", "");
  Fill("twa", "");
  Run("TS.CREATERULE k twa AGGREGATION twa 10");
  for (const char* sample : {"0 0", "5 5", "12 nan", "15 15", "25 25"})
    Run(std::string("TS.ADD k ") + sample);
  ExpectReplies({{"TS.RANGE k 0 25 COUNT 2 AGGREGATION twa 10", "0 5 10 15"},
                 {"TS.RANGE twa - +", "0 5 10 15"}});
}

TEST_F(TimeSeries, RemoteWriteReplacesANumberAndIgnoresOnlyUnderLast) {
  const auto put = [&](const std::string& key, timeseries::Sample sample) {
    RunWords({"TS._PUT", key, "", timeseries::BytesOfSamples({&sample, 1})});
  };
  Fill("block", "1 1", "DUPLICATE_POLICY BLOCK IGNORE 5 1");
  Fill("last", "1 1", "DUPLICATE_POLICY LAST IGNORE 5 1");
  for (const char* key : {"block", "last"}) put(key, {2, 1});
  put("block", {1, std::nan("")});
  ExpectReplies({{"TS.RANGE block - +", "1 NaN 2 1"}, {"TS.RANGE last - +", "1 1"}});
}

TEST_F(TimeSeries, RefusesRepliesThatGrowFasterThanTheData) {
  Fill("k", "0 1 9000000 2 9000000000000000000 3");
  for (const char* line : {"TS.RANGE k - + AGGREGATION avg 1 EMPTY",
                           "TS.RANGE k 0 9000000 AGGREGATION min,max 1 EMPTY",
                           "TS.REVRANGE k - + COUNT 2000000 AGGREGATION avg 1day EMPTY"}) {
    EXPECT_THAT(Run(line).text, ::testing::HasSubstr("EMPTY would fill more than")) << line;
  }
  ExpectReplies({{"TS.RANGE k - + COUNT 2 AGGREGATION sum 1 EMPTY", "0 1 1 0"}});
  // The first key already shows it: the others do not exist.
  std::string line = "TS.NRANGE 2000 k";
  for (int key = 1; key < 2000; ++key) line += " none";
  line += " 0 60000 EMPTY AGGREGATION";
  for (int key = 0; key < 2000; ++key) line += " sum";
  EXPECT_THAT(Run(line + " 1").text, ::testing::HasSubstr("more than 100000000 values"));
}

TEST_F(TimeSeries, FetchesByPrefixUpToALimit) {
  Fill("a:1", "1 1 2 2", "LABELS job x");
  Fill("a:2", "1 1", "LABELS job x");
  Fill("b:1", "1 1", "LABELS job x");
  EXPECT_EQ(Run("TS._FETCH - + PREFIX a: LIMIT 3 FILTER job=x").items.size(), 2);
  EXPECT_EQ(Run("TS._FETCH - + LIMIT 3 FILTER job=x").text, "ERR TSDB: more than 3 samples match");
}

TEST_F(TimeSeries, WeighsByTimeUpToTheBordersOfBuckets) {
  Fill("k", "5 0 15 10 45 40");
  ExpectReplies({{"TS.RANGE k - + AGGREGATION twa 10 EMPTY", "0 2.5 10 10 20 20 30 30 40 37.5"},
                 {"TS.RANGE k 12 16 AGGREGATION twa 10", "10 9"}});
  Fill("raw", "");
  Fill("twa", "");
  ExpectReplies({{"TS.CREATERULE raw twa AGGREGATION twa 10", "OK"},
                 {"TS.MADD raw 0 0 raw 20 20 raw 40 0", "0 20 40"},
                 {"TS.RANGE twa - +", "0 5 20 15"},
                 {"TS.ADD raw 10 0", "10"},
                 {"TS.RANGE twa - +", "0 0 10 10 20 15"}});
}

TEST_F(TimeSeries, CutsBucketsByTheCalendarOfATimeZone) {
  // In Berlin 2024-03-31 has 23 hours, and so has 2100-03-28. In Sao Paulo 2018-11-04 begins at 01:00.
  Fill("k", "1541340000000 1 1711880000000 2 4109920000000 3");
  ExpectReplies(
      {{"TS.RANGE k 1700000000000 + AGGREGATION sum 1day TIMEZONE Europe/Berlin",
        "1711839600000 2 4109871600000 3"},
       {"TS.RANGE k 1700000000000 + AGGREGATION sum 1day TIMEZONE europe/berlin BUCKETTIMESTAMP +",
        "1711922400000 2 4109954400000 3"},
       {"TS.RANGE k - + COUNT 1 AGGREGATION sum 1day TIMEZONE America/Sao_Paulo",
        "1541300400000 1"},
       {"TS.RANGE k - + COUNT 1 AGGREGATION sum 1week", "1540771200000 1"},
       {"TS.RANGE k - + COUNT 2 AGGREGATION sum 1quarter EMPTY",
        "1538352000000 1 1546300800000 0"}});
}

TEST_F(TimeSeries, CompactsBucketsThatAreLongerThanRetention) {
  Fill("raw", "", "RETENTION 10");
  Fill("sum", "");
  Run("TS.CREATERULE raw sum AGGREGATION sum 1000");
  for (int time_ms = 0; time_ms < 1300; ++time_ms) Run(fmt::format("TS.ADD raw {} 1", time_ms));
  ExpectReplies({{"TS.RANGE sum - + LATEST", "0 1000 1000 300"}});
  EXPECT_EQ(InfoOf("raw", "totalSamples"), "11");
  EXPECT_THAT(Run("TS.DEL raw 1295 1296").text,
              ::testing::HasSubstr("beyond the series retention"));
}

TEST_F(TimeSeries, RulesFollowRenamesAndEndWithAKey) {
  Fill("a", "");
  Fill("b", "");
  ExpectReplies({{"TS.CREATERULE a b AGGREGATION sum 10", "OK"},
                 {"TS.ADD a 1 1", "1"},
                 {"RENAME a raw", "OK"},
                 {"RENAME b sum", "OK"},
                 {"COPY raw copy", "1"},
                 {"TS.ADD copy 50 9", "50"},
                 {"TS.ADD raw 11 2", "11"},
                 {"TS.RANGE sum - + LATEST", "0 1 10 2"}});
  EXPECT_EQ(InfoOf("raw", "rules"), "sum 10 SUM 0");
  EXPECT_EQ(InfoOf("sum", "sourceKey"), "raw");
  EXPECT_EQ(InfoOf("copy", "rules"), "");
  ExpectReplies({{"DEL sum", "1"},
                 {"TS.CREATE sum", "OK"},
                 {"TS.ADD raw 21 2", "21"},
                 {"TS.GET sum LATEST", ""}});
  EXPECT_EQ(InfoOf("raw", "rules"), "");
}

TEST_F(TimeSeries, RulesSurviveDumpAndRestoreAndCatchUp) {
  Fill("raw", "1 100");
  for (const char* function : {"avg", "min", "first", "std.p", "twa", "countall", "p90"}) {
    Fill(function, "");
    Run(fmt::format("TS.CREATERULE raw {0} AGGREGATION {0} 10", function));
  }
  Fill("day", "");
  Run("TS.CREATERULE raw day AGGREGATION sum 1day TIMEZONE Asia/Tokyo");
  Run("TS.ADD raw 2 4");
  const std::string digest = DigestOf(keys().shards()).Hex();
  const std::string raw = Run("DUMP raw").text, avg = Run("DUMP avg").text;
  EXPECT_THAT(RunWords({"RESTORE", "raw", "0", raw, "REPLACE"}), IsOk());
  EXPECT_EQ(DigestOf(keys().shards()).Hex(), digest);
  ExpectReplies({{"DEL avg", "1"}, {"TS.MADD raw 12 6 raw 22 8", "12 22"}});
  EXPECT_THAT(RunWords({"RESTORE", "avg", "0", avg}), IsOk());
  ExpectReplies({{"TS.ADD raw 32 1", "32"},
                 {"TS.RANGE avg - +", "0 4 10 6 20 8"},
                 {"TS.GET day LATEST", "0 19"}});
}

TEST_F(TimeSeries, FindsSeriesByLabelsWhereverTheirKeysGo) {
  Fill("a", "1 1 2 2", "LABELS room hall floor 1");
  Fill("b", "2 5", "LABELS room lab floor 1");
  Fill("c", "", "LABELS room \"x,(y)\"");
  ExpectReplies({{"TS.QUERYINDEX room=(hall,lab,hall) room!=lab", "a"},
                 {R"x(TS.QUERYINDEX "room=(lab,'x,(y)')" floor=)x", "c"},
                 {R"x(TS.QUERYINDEX 'room=~"h.*|l.b"' 'room!~"ha.+"')x", "b"},
                 {"TS.QUERYLABELS LABELS", "floor room"},
                 {"TS.MRANGE - + WITHLABELS FILTER floor=1 GROUPBY floor REDUCE max",
                  "floor=1 floor 1 __reducer__ max __source__ a,b 1 1 2 5"},
                 {"TS.MGET SELECTED_LABELS room wing FILTER room=lab", "b room lab wing nil 2 5"},
                 {"TS.MREVRANGE 0 1 EXCLUDEEMPTY FILTER floor=1", "a 1 1"},
                 {"TS.NREVRANGE 2 a b - +", "2 2 5 1 1 NaN"},
                 {"RENAME a z", "OK"},
                 {"COPY b y", "1"},
                 {"TS.ALTER b LABELS floor 2", "OK"},
                 {"PEXPIRE y 5", "1"},
                 {"TS.QUERYINDEX floor=1", "y z"}});
  Advance(Duration::Millis(9));
  ExpectReplies({{"TS.QUERYLABELS VALUES room", "hall x,(y)"},
                 {"SWAPDB 0 1", "OK"},
                 {"TS.QUERYINDEX floor=(1,2)", ""},
                 {"SELECT 1", "OK"},
                 {"SET z v", "OK"},
                 {"TS.QUERYINDEX floor=(1,2)", "b"},
                 {"FLUSHDB", "OK"},
                 {"TS.QUERYLABELS LABELS", ""}});
}

TEST_F(TimeSeries, RepliesMapsAndDoublesInResp3) {
  Fill("a", "1 0.5", "LABELS room hall");
  session().resp = Resp::k3;
  Session({{"TS.MGET WITHLABELS FILTER room=hall", "{$a: [{$room: $hall}, [:1, ,0.5]]}"},
           {"TS.MRANGE - + AGGREGATION avg 5 FILTER room=hall",
            "{$a: [{}, {$aggregators: [$avg]}, [[:0, ,0.5]]]}"},
           {"TS.MRANGE - + FILTER room=hall GROUPBY room REDUCE sum",
            "{$room=hall: [{}, {$reducers: [$sum]}, {$sources: [$a]}, [[:1, ,0.5]]]}"}});
}

TEST_F(TimeSeries, TakesDefaultsFromTheConfiguration) {
  Configure({"loadmodule", "/lib/redistimeseries.so", "RETENTION_POLICY", "500",
             "COMPACTION_POLICY", "max:1s:1h"});
  node().config_value.options.ts_duplicate_policy = "sum";
  ExpectReplies({{"TS.ADD k 1 1 LABELS room a", "1"},
                 {"TS.MADD k 1 2 k 1000 0", "1 1000"},
                 {"TS.MGET WITHLABELS FILTER aggregation=MAX",
                  "k_MAX_1000 room a aggregation MAX time_bucket 1000 0 3"}});
  EXPECT_EQ(InfoOf("k", "retentionTime"), "500");
  EXPECT_EQ(InfoOf("k", "duplicatePolicy"), "sum");
  EXPECT_EQ(InfoOf("k_MAX_1000", "retentionTime"), "3600000");
}

TEST_F(TimeSeries, ACompactionPolicyMayKeepForever) {
  node().config_value.options.ts_compaction_policy = "avg:1M:0";
  ExpectReplies({{"TS.ADD k 1 1", "1"}});
  EXPECT_EQ(InfoOf("k_AVG_60000", "retentionTime"), "0");
}

TEST_F(TimeSeries, PropagatesTimesAndPoliciesSpelledOut) {
  Fill("k", "");
  EXPECT_EQ(TakeRepeated().at(0).words.at(0), "RESTORE");
  node().config_value.options.ts_duplicate_policy = "max";
  Repeat({{"TS.MADD k 1 1 k 2 2", "TS.MADD k 1 1 k 2 2"},
          {"TS.MADD k 2 3 none 1 1", "TS.ADD k 2 3 ON_DUPLICATE max"},
          {"TS.ADD k * 1", "TS.ADD k {now+0} 1"},
          {"TS.DECRBY k 2", "TS.DECRBY k 2 TIMESTAMP {now+0}"},
          {"TS.DEL k 5 6", ""}});
}

TEST_F(TimeSeries, KeepsTheBitsOfAStalenessMarker) {
  const timeseries::Sample samples[] = {{1, 2}, {2, std::bit_cast<double>(0x7ff0000000000002)}};
  const std::string_view bytes = timeseries::BytesOfSamples(samples);
  EXPECT_THAT(RunWords({"TS._PUT", "up{}", "", bytes, "__name__", "up"}), IsInt(0));
  EXPECT_EQ(Run("TS._FETCH - + FILTER __name__!=").items.at(0).items.at(2).text, bytes);
}

TEST_F(TimeSeries, FetchListsSeriesAndTakesTheirKeys) {
  Fill("a", "1 1 2 2 3 3 4 4", "LABELS job x at z");
  Fill("b", "9 1", "LABELS job x");
  const std::string list = Run("TS._FETCH 2 3 LIST 1000 FILTER job=x").text;
  VarintDecoder in(list);
  const timeseries::ListedSeries listed = timeseries::ReadListed(in);
  EXPECT_TRUE(in.ok() && in.done());
  EXPECT_EQ(listed.key, "a");
  EXPECT_EQ(listed.samples, 2);
  EXPECT_EQ(timeseries::LabelsOfListed(listed).at(0).name, "at");
  EXPECT_EQ(Run("TS._FETCH - + LIST 300 FILTER job=x").text,
            "ERR TSDB: the list of series is too long");
  const ReplyValue page = Run("TS._FETCH 2 + KEYS 3 b filter a COUNT 2");
  ASSERT_EQ(page.items.size(), 2);
  EXPECT_EQ(page.items[0].items[2].text.size(), 2 * sizeof(timeseries::Sample));
  EXPECT_EQ(Run("TS._FETCH - + KEYS 3 a").text, "ERR TSDB: Couldn't parse KEYS");
}

TEST_F(TimeSeries, APatternThatListsValuesMayBeLong) {
  Fill("a", "", "LABELS job x pod p.1");
  Fill("b", "", "LABELS job x pod px1");
  Fill("c", "", "LABELS job x");
  std::string many;
  for (int i = 0; i < 50'000; ++i) many += "pod-" + std::to_string(i) + "|";
  const auto keys = [&](const std::string& matcher) {
    return Bare(RunWords({"TS.QUERYINDEX", "job=x", matcher}));
  };
  EXPECT_EQ(keys("pod=~\"(" + many + "p\\.1)\""), "a");
  EXPECT_EQ(keys("pod!~\"" + many + "\""), "a b");
  EXPECT_EQ(keys("pod=~\"p.1|q\""), "a b");
  EXPECT_EQ(keys("pod=~\"(px1)|(q)\""), "b");
  EXPECT_THAT(keys("pod=~\"" + many + "p.1\""), ::testing::HasSubstr("at most 262144 bytes"));
}

TEST_F(TimeSeries, OnlyRemoteWriteMarksASeriesToEnd) {
  constexpr int64_t kDayMs = 86'400'000;
  const timeseries::Sample sample{1, 2};
  const auto put = [&](std::string_view key, std::string_view retention) {
    EXPECT_THAT(
        RunWords({"TS._PUT", key, retention, timeseries::BytesOfSamples({&sample, 1}), "a", "b"}),
        IsInt(0));
  };
  const auto days_left = [&](const std::string& key) {
    return Run("PTTL " + key).integer / kDayMs;
  };
  Fill("manual", "1 1", "RETENTION 86400000");
  put("for-ever", "");
  put("marked", "86400000");
  EXPECT_EQ(days_left("marked"), 1);
  Run("TS.ALTER marked RETENTION 432000000");
  EXPECT_EQ(days_left("marked"), 5);
  Run("TS.ALTER marked RETENTION 0");
  ExpectReplies({{"PTTL manual", "-1"}, {"PTTL for-ever", "-1"}, {"PTTL marked", "-1"}});
  Run("EXPIRE manual 100");
  put("manual", "");
  Run("TS.ALTER manual RETENTION 0");
  ExpectReplies({{"TTL manual", "100"}});
}

TEST_F(TimeSeries, RemoteWriteMarksAutomaticCompactionsAndResumesThem) {
  Configure({"loadmodule", "redistimeseries.so", "COMPACTION_POLICY", "max:1s:2d"});
  const auto put = [&](int64_t time_ms) {
    const timeseries::Sample sample{time_ms, 2};
    RunWords({"TS._PUT", "k", "60000", timeseries::BytesOfSamples({&sample, 1}), "a", "b"});
  };
  put(0);
  EXPECT_EQ(Run("PTTL k_MAX_1000").integer / 86'400'000, 2);
  Run("DEL k");
  put(5000);
  put(6000);
  ExpectReplies({{"TS.RANGE k_MAX_1000 - +", "5000 2"}});
}

TEST_F(TimeSeries, AnEmptySeriesCostsLittle) {
  Fill("k", "");
  EXPECT_LT(Run("MEMORY USAGE k").integer - static_cast<int64_t>(keyspace().db({}).OverheadBytes()),
            300);
}

}  // namespace
}  // namespace norn
