// Time series outside a cluster, where the ends of a rule are in different shards. One client changes four series at random, and after
// each change asks a drawn question, which series_answers.h answers from maps.
//
//   s0       the source of a few rules with drawn aggregators; both ends are renamed and restored
//   s1..s3   also hold NaN; one is not compressed, and one has small chunks
//
// It also writes and reads as Prometheus does. At the end the replica, and the primary after a restart, must hold the same.

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <iterator>
#include <limits>

#include "engine/base/number.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"
#include "scenarios/testbed/workloads/models/remote_storage.h"
#include "scenarios/testbed/workloads/models/series_answers.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kQueriedSeries = 4;
constexpr int64_t kSampleGridMs =
    kSeriesHourMs / 4;  // so that times meet each other and the borders of buckets
constexpr std::string_view kDrawnAggregators[] = {
    "min",   "max", "sum",   "avg", "count",    "range",    "std.p", "std.s", "var.p",
    "var.s", "p50", "p99.9", "p0",  "countnan", "countall", "first", "last",  "twa"};
constexpr size_t kReducers = std::size(kDrawnAggregators) - 3;  // the first ones

Words Concatenated(Words first, const Words& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

class SeriesQueriesDrill {
 public:
  explicit SeriesQueriesDrill(Site& site)
      : site_(site),
        link_(site, 0),
        begin_ms_(site.Pick({kSummer2024Ms, kSummer2100Ms}) - 100 * kSeriesHourMs) {
    resp3_ = prng().OneIn(2);
    if (resp3_) link_.Call("HELLO 3");
    constexpr std::string_view kLayouts[] = {"RETENTION 0", "UNCOMPRESSED", "CHUNK_SIZE 128",
                                             "ENCODING COMPRESSED"};
    for (size_t i = 0; i < kQueriedSeries; ++i) {
      Expect(Args("TS.CREATE s{} {} LABELS all x side {}", i, kLayouts[i], i % 2), {"OK"});
    }
    for (size_t i = 0; i < 4; ++i) AddRule(i == 0 ? "twa" : DrawAggregator());
    for (size_t i = 0; i < kQueriedSeries; ++i) Append(i, 250);
  }

  void Play() {
    for (int64_t round = 0; round < site_.settings().rounds; ++round) {
      Change(prng().Below(kQueriedSeries));
      Ask(prng().Below(kQueriedSeries));
    }
    for (size_t rule = 0; rule < rules_.size(); ++rule) AskDestination(rule);
    link_.Call(site_.Pick({"BGREWRITEAOF", "PING"}));
    AwaitFiles(link_, site_);
    CompareReplicas(site_);
    CompareAfterRestart(site_);
  }

 private:
  Prng& prng() { return site_.prng(); }
  static std::string KeyOf(size_t series) { return fmt::format("s{}", series); }

  void JudgeReply(const Words& command, const Reply& reply, const Words& expected) {
    const std::string difference = DifferenceOfScalars(reply, expected);
    site_.Judge(
        CheckId::kRepliesTrue,
        difference.empty() ? "" : fmt::format("{}: {}", fmt::join(command, " "), difference));
  }
  void Expect(const Words& command, const Words& expected) {
    JudgeReply(command, link_.Call(command), expected);
  }

  // ---- draws ----

  int64_t NewestOf(size_t series) const {
    return series_[series].empty() ? begin_ms_ : series_[series].rbegin()->first;
  }
  int64_t DrawTime(size_t series) {
    const int64_t steps = (NewestOf(series) - begin_ms_) / kSampleGridMs;
    return begin_ms_ + prng().Between(0, steps) * kSampleGridMs;
  }
  double DrawValue(size_t series) {
    if (series > 0 && prng().OneIn(12)) return std::numeric_limits<double>::quiet_NaN();
    const auto hundredths = static_cast<double>(prng().Between(-2000, 8000));
    return hundredths / (series == 2 ? 97 : 100);
  }
  std::string DrawAggregator(size_t among = std::size(kDrawnAggregators)) {
    return std::string(kDrawnAggregators[prng().Below(among)]);
  }
  void DrawBuckets(SeriesQuestion* question) {
    question->bucket_ms = site_.Pick<int64_t>({0, 2, 5, 40}) * kSeriesHourMs;
    if (question->bucket_ms > 0)
      question->align_ms = site_.Pick({int64_t{0}, begin_ms_ + kSampleGridMs});
  }

  SeriesQuestion DrawQuestion(size_t series) {
    SeriesQuestion question;
    question.backward = prng().OneIn(3);
    if (!prng().OneIn(6)) {
      question.from_ms = DrawTime(series);
      question.to_ms = question.from_ms + prng().Between(0, 200) * kSampleGridMs;
    }
    if (prng().OneIn(3)) question.count = 1 + prng().Below(6);
    if (prng().OneIn(5)) question.only_values = {0, static_cast<int>(prng().Between(5, 60))};
    for (int left = prng().OneIn(8) ? 100 : 0; left > 0; --left) {
      question.only_times.insert(DrawTime(series));
    }
    if (prng().OneIn(6)) return question;
    question.aggregators.push_back(DrawAggregator());
    if (prng().OneIn(2)) question.aggregators.emplace_back(site_.Pick({"last", "twa"}));
    DrawBuckets(&question);
    question.stamp = site_.Pick({"start", "start", "mid", "end"});
    question.fills_gaps = prng().OneIn(2);
    return question;
  }

  // ---- changes ----

  void AddRule(const std::string& aggregator) {
    SeriesQuestion rule{.aggregators = {aggregator}};
    DrawBuckets(&rule);
    const std::string buckets = rule.bucket_ms == 0
                                    ? "1day TIMEZONE Europe/Berlin"
                                    : fmt::format("{} {}", rule.bucket_ms, rule.align_ms);
    Expect(Args("TS.CREATE d{}", rules_.size()), {"OK"});
    Expect(Args("TS.CREATERULE s0 d{} AGGREGATION {} {}", rules_.size(), aggregator, buckets),
           {"OK"});
    rules_.push_back(rule);
  }

  void Append(size_t series, int64_t count) {
    Words command = {"TS.MADD"}, times;
    for (; count > 0; --count) {
      const int64_t steps = prng().OneIn(10) ? prng().Between(10, 40) : prng().Between(1, 3);
      const int64_t time_ms = NewestOf(series) + steps * kSampleGridMs;
      const double value = series_[series][time_ms] = DrawValue(series);
      times.push_back(std::to_string(time_ms));
      command.insert(command.end(), {KeyOf(series), times.back(), fmt::format("{}", value)});
    }
    Expect(command, times);
  }

  void AddLate(size_t series) {
    for (int left = 6; left > 0; --left) {
      const int64_t time_ms = DrawTime(series);
      const double value = DrawValue(series);
      const auto at = series_[series].emplace(time_ms, value).first;
      if (!std::isnan(value)) at->second = value;
      Expect(Args("TS.ADD s{} {} {} ON_DUPLICATE LAST", series, time_ms, value),
             {std::to_string(time_ms)});
    }
  }

  void Delete(size_t series) {
    const int64_t length_ms = site_.Pick({2, 30, 30, 600}) * kSampleGridMs;
    const int64_t from_ms = prng().OneIn(3) ? NewestOf(series) - length_ms : DrawTime(series);
    const size_t erased = std::erase_if(series_[series], [&](const auto& sample) {
      return from_ms <= sample.first && sample.first <= from_ms + length_ms;
    });
    Expect(Args("TS.DEL s{} {} {}", series, from_ms, from_ms + length_ms),
           {std::to_string(erased)});
    if (erased > 30) Append(series, static_cast<int64_t>(erased));
  }

  // Moves one end of a rule to another name and back. The rule must work meanwhile.
  void RenameEnd() {
    const std::string key = site_.Pick({"s0", "d0", "d1"});
    const Words away = Args("RENAME {} away{}", key, prng().Below(9));
    const uint64_t way = prng().Below(4);
    if (way == 0) link_.Call(away);
    if (way == 1) link_.Pipeline({{"MULTI"}, away, {"EXEC"}});
    if (way == 2) link_.Call({"EVAL", "redis.call('RENAME', KEYS[1], KEYS[2])", "2", key, away[2]});
    if (way == 3) {
      const Words restore = {"RESTORE", key, "0", link_.Call("DUMP " + key).text};
      link_.Call("DEL " + key);
      link_.Pipeline({{"MULTI"}, restore, away, {"EXEC"}});
    }
    const int64_t time_ms = NewestOf(0) + 48 * kSeriesHourMs;
    const double value = series_[0][time_ms] = DrawValue(0);
    Expect(Args("TS.ADD {} {} {}", key == "s0" ? away[2] : "s0", time_ms, value),
           {std::to_string(time_ms)});
    link_.Call({"RENAME", away[2], key});
  }

  // A reader waits for more samples than the first write brings.
  void AppendForReader(size_t series) {
    SeriesQuestion question{.from_ms = NewestOf(series) + 1, .count = 4};
    const Words read = Args("TS.READ s{} {} BLOCK 0 3 MAX_COUNT 4", series, question.from_ms);
    Link reader(site_, 0);
    reader.Send({read});
    site_.Sleep(Duration::Millis(prng().Between(0, 2)));
    Append(series, 2);
    Append(series, prng().Between(1, 3));
    JudgeReply(read, reader.Read(read), TextsOfRows(question.Answer(series_[series]), false));
  }

  void Change(size_t series) {
    const uint64_t choice = prng().Below(12);
    if (choice < 3) return Append(series, prng().Between(1, 9));
    if (choice < 7) return AddLate(series);
    if (choice < 9) return Delete(series);
    if (choice == 9) return RenameEnd();
    choice == 10 ? AppendForReader(series) : WriteAndReadRemotely();
  }

  // Two prefixes keep two Prometheus servers apart.
  void WriteAndReadRemotely() {
    const std::string prefix = site_.Pick({"a:", "b:"});
    SamplesByJob written;
    for (int left = 8; left > 0; --left) {
      const std::string job = site_.Pick({"web", "web \"2\"", "db"});
      const int64_t time_ms = prng().Between(0, 99);
      const double value = prng().OneIn(9) ? HUGE_VAL : DrawValue(0);
      written[job][time_ms] = remote_[prefix][job][time_ms] = value;
    }
    site_.Judge(CheckId::kRepliesTrue,
                RemoteWrite(site_, 0, prefix, written) ? "" : "a remote write is not taken");
    SamplesByJob expected;
    for (const auto& [job, samples] : remote_[prefix]) {
      const SamplesByTime inside(samples.lower_bound(20), samples.upper_bound(80));
      if (job != "db" && !inside.empty()) expected[job] = inside;
    }
    site_.Judge(CheckId::kRepliesTrue, RemoteRead(site_, prefix, "w\\w+.*", 20, 80) == expected
                                           ? ""
                                           : "a remote read differs from what was written");
  }

  // ---- questions ----

  void Ask(size_t series) {
    const SeriesQuestion question = DrawQuestion(series);
    const uint64_t choice = prng().Below(10);
    if (choice == 0) return AskJoined(question, series);
    if (choice == 1) return AskByLabel(question, series % 2);
    if (choice == 2) return AskGroups(question);
    if (choice == 3) return AskDestination(prng().Below(rules_.size()));
    if (choice == 4) AskInfo(series);
    Expect(Concatenated({question.backward ? "TS.REVRANGE" : "TS.RANGE", KeyOf(series)},
                        question.Options()),
           TextsOfRows(question.Answer(series_[series]), question.backward));
  }

  void AskJoined(const SeriesQuestion& question, size_t series) {
    const size_t columns = std::max<size_t>(question.aggregators.size(), 1);
    const size_t both[] = {series, (series + 1) % kQueriedSeries};
    RowsByTime joined;
    for (size_t key = 0; key < 2; ++key) {
      for (const auto& [time_ms, values] : question.Answer(series_[both[key]])) {
        joined[time_ms].resize(2 * columns, std::numeric_limits<double>::quiet_NaN());
        std::copy(values.begin(), values.end(), &joined[time_ms][key * columns]);
      }
    }
    const std::string command = question.backward ? "TS.NREVRANGE" : "TS.NRANGE";
    Expect(Concatenated({command, "2", KeyOf(both[0]), KeyOf(both[1])}, question.Options(2)),
           TextsOfRows(question.Limited(joined), question.backward));
  }

  static Words RangeByLabels(const SeriesQuestion& question, const Words& rest) {
    const Words name = {question.backward ? "TS.MREVRANGE" : "TS.MRANGE"};
    return Concatenated(Concatenated(name, question.Options()), rest);
  }

  void AskByLabel(const SeriesQuestion& question, size_t side) {
    Words expected;
    for (size_t series = side; series < kQueriedSeries; series += 2) {
      const RowsByTime rows = question.Answer(series_[series]);
      if (rows.empty()) continue;
      expected = Concatenated(expected, {KeyOf(series), "side", std::to_string(side)});
      if (resp3_)
        expected = Concatenated(expected, Concatenated({"aggregators"}, question.aggregators));
      expected = Concatenated(expected, TextsOfRows(rows, question.backward));
    }
    Expect(RangeByLabels(question, Args("EXCLUDEEMPTY SELECTED_LABELS side FILTER all='x' side!={}",
                                        1 - side)),
           expected);
  }

  void AskGroups(SeriesQuestion question) {
    question.aggregators.resize(std::min<size_t>(question.aggregators.size(), 1));
    const std::string reducer = DrawAggregator(kReducers);
    Words expected;
    for (size_t side = 0; side < 2; ++side) {
      RowsByTime rows;
      for (const size_t series : {side, side + 2}) {
        for (const auto& [time_ms, values] : question.Answer(series_[series])) {
          rows[time_ms].push_back(values[0]);
        }
      }
      for (auto& [time_ms, values] : rows) {
        const bool is_gap = reducer == "sum" && AggregateOfValues("count", values) == 0;
        values = {is_gap ? values[0] : AggregateOfValues(reducer, values)};
      }
      expected = Concatenated(
          expected,
          resp3_ ? Args("side={0} side {0} reducers {1} sources s{0} s{2}", side, reducer, side + 2)
                 : Args("side={0} side {0} __reducer__ {1} __source__ s{0},s{2}", side, reducer,
                        side + 2));
      expected = Concatenated(expected, TextsOfRows(question.Limited(rows), question.backward));
    }
    Expect(RangeByLabels(question, Args("WITHLABELS FILTER all=x GROUPBY side REDUCE {}", reducer)),
           expected);
  }

  void AskDestination(size_t rule) {
    RowsByTime buckets = rules_[rule].Answer(series_[0]);
    Expect(Args("TS.RANGE d{} - + LATEST", rule), TextsOfRows(buckets, false));
    buckets.erase(rules_[rule].BucketOf(NewestOf(0)).first);
    Expect(Args("TS.RANGE d{} - +", rule), TextsOfRows(buckets, false));
  }

  void AskInfo(size_t series) {
    const std::string info = FlatText(link_.Call(Args("TS.INFO s{} DEBUG", series)));
    const bool holds = info.starts_with(fmt::format("totalSamples {} ", series_[series].size())) &&
                       (info.find(" rules d") != std::string::npos) == (series == 0);
    site_.Judge(CheckId::kRepliesTrue, holds ? "" : "TS.INFO replied " + info);
  }

  Site& site_;
  Link link_;
  const int64_t begin_ms_;
  bool resp3_ = false;
  SamplesByTime series_[kQueriedSeries];
  std::vector<SeriesQuestion> rules_;           // of s0, into d0, d1 ...
  std::map<std::string, SamplesByJob> remote_;  // by prefix
};

}  // namespace

void SeriesQueries(Site& site) { SeriesQueriesDrill(site).Play(); }

}  // namespace norn::scenarios::workloads
