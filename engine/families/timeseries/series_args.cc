#include "engine/families/timeseries/series_args.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <string>
#include <tuple>

#include "engine/base/arg_cursor.h"
#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/families/timeseries/time_zone.h"

namespace norn::timeseries {
namespace {

constexpr size_t kAggregatorsMax = 16;
constexpr size_t kFilterTimesMax = 128;
constexpr size_t kSelectedLabelsMax = 50;
constexpr uint32_t kChunkBytesInMemoryMax = 4096;

constexpr std::string_view kWriteKeywords[] = {"RETENTION",  "CHUNK_SIZE",   "ENCODING",
                                               "COMPRESSED", "UNCOMPRESSED", "IGNORE",
                                               "TIMESTAMP",  "ON_DUPLICATE", "DUPLICATE_POLICY"};
constexpr std::string_view kQueryKeywords[] = {
    "latest",   "filter_by_ts", "filter_by_value", "count",      "align",
    "empty",    "aggregation",  "buckettimestamp", "withlabels", "selected_labels",
    "timezone", "filter",       "groupby",         "reduce",     "excludeempty"};

bool IsWriteKeyword(std::string_view arg) {
  return std::find(std::begin(kWriteKeywords), std::end(kWriteKeywords), arg) !=
         std::end(kWriteKeywords);
}

std::string RepeatedOptionError(std::string_view name) {
  return std::string(name) + " " + std::string(RefusalOf(Inexact::kRepeatedOption));
}

// A cursor with the numbers and errors of the TS commands.
class SeriesArgs : public ArgCursor {
 public:
  using ArgCursor::ArgCursor;

  void Need(bool holds, std::string_view error) {
    if (!holds) Fail(error);
  }
  template <typename T>
  T Need(std::optional<T> parsed, std::string_view error) {
    Need(parsed.has_value(), error);
    return parsed.value_or(T{});
  }
  int64_t Integer(int64_t min, std::string_view error) {
    const int64_t number = Need(ParseInt64(Next()), error);
    Need(number >= min, error);
    return number;
  }
  double Number(std::string_view error) {
    const double number = Need(ParseValue(Next()), error);
    Need(!std::isnan(number), error);
    return number;
  }
  void FailAtUnknown() {
    constexpr size_t kShownBytesMax = 64;
    Need(false, "unknown argument " + QuoteWord(Peek().substr(0, kShownBytesMax)));
  }

  template <typename T, typename Value>
  void KeepFirst(std::string_view name, std::optional<T>& option, Value&& value) {
    if (option) return NoteRepeated(name);
    option = std::forward<Value>(value);
  }
  void NoteRepeated(std::string_view name) {
    inexact.Add(Inexact::kRepeatedOption);
    repeated_ = name;
  }

  template <typename T>
  absl::StatusOr<T> Finish(T result) const {
    if (!status().ok()) return status();
    if constexpr (requires { result.inexact; }) result.inexact = inexact;
    if constexpr (requires { result.repeated; }) {
      result.repeated = repeated_;
    } else if (!repeated_.empty()) {
      return absl::InvalidArgumentError(RepeatedOptionError(repeated_));
    }
    return result;
  }

  InexactSet inexact;

 private:
  std::string_view repeated_;
};

// ---- writes ----

DuplicatePolicy TakePolicy(SeriesArgs& args) {
  args.Need(!args.done(), "Couldn't parse DUPLICATE_POLICY");
  return args.Need(ParsePolicy(args.Next()), "Unknown DUPLICATE_POLICY");
}

uint32_t TakeChunkSize(SeriesArgs& args) {
  const int64_t bytes = args.Integer(INT64_MIN, "Couldn't parse CHUNK_SIZE");
  args.Need(bytes >= kChunkSizeMin && bytes <= kChunkSizeMax && bytes % 8 == 0,
            "CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]");
  return static_cast<uint32_t>(bytes);
}

std::optional<bool> TakeEncoding(SeriesArgs& args) {
  if (args.Accept("compressed")) return true;
  return args.Accept("uncompressed") ? std::optional(false) : std::nullopt;
}

LabelSet TakeLabels(SeriesArgs& args) {
  LabelSet labels;
  while (!args.done() && !IsWriteKeyword(args.Peek())) {
    const std::string_view name = args.Next();
    const std::string_view value = args.Next();
    args.Need(!name.empty() && !value.empty(), "Couldn't parse LABELS");
    labels.Add({name, value});
  }
  return labels;
}

bool TakeSampleOption(SeriesArgs& args, WriteOptions* options) {
  if (args.Accept("on_duplicate")) {
    args.KeepFirst("ON_DUPLICATE", options->on_duplicate, TakePolicy(args));
  } else if (args.Accept("timestamp")) {
    args.KeepFirst("TIMESTAMP", options->timestamp, args.Next());
  } else {
    return false;
  }
  return true;
}

// Skips an option that only a new series uses, with its values.
void SkipSeriesOption(SeriesArgs& args) {
  if (args.Accept("ignore")) {
    args.Next();
    args.Next();
  } else if (args.Accept("retention") || args.Accept("chunk_size") || args.Accept("encoding") ||
             args.Accept("duplicate_policy")) {
    args.Next();
  } else if (!TakeEncoding(args)) {
    args.FailAtUnknown();
  }
}

// ---- aggregation ----

std::vector<Aggregator> TakeAggregators(SeriesArgs& args) {
  args.Need(!args.done(), "Couldn't parse AGGREGATION");
  const std::string_view list = args.Next();
  std::vector<Aggregator> aggregators;
  for (size_t begin = 0; begin <= list.size() && aggregators.size() <= kAggregatorsMax;) {
    const std::string_view name = list.substr(begin, list.find(',', begin) - begin);
    args.Need(!name.empty(), "Empty aggregation type in list");
    aggregators.push_back(args.Need(Aggregator::Parse(name), "Unknown aggregation type"));
    begin += name.size() + 1;
  }
  args.Need(aggregators.size() <= kAggregatorsMax, "too many aggregators; at most 16 are allowed");
  return aggregators;
}

Buckets TakeBuckets(SeriesArgs& args) {
  const Buckets buckets = args.Need(Buckets::Parse(args.Next()), "Couldn't parse AGGREGATION");
  args.Need(buckets.length > 0, "bucketDuration must be greater than zero");
  return buckets;
}

const TimeZone* TakeZone(SeriesArgs& args) {
  const TimeZone* const zone = FindTimeZone(args.Next());
  args.Need(zone != nullptr, "unknown TIMEZONE; it takes a name such as Europe/Berlin");
  return zone;
}

void CheckBuckets(SeriesArgs& args, const Buckets& buckets) {
  args.Need(buckets.zone == nullptr || buckets.by_calendar(),
            "TIMEZONE needs buckets by calendar, such as 1day or 1month");
  args.Need(buckets.align_ms == 0 || !buckets.by_calendar(),
            "buckets by calendar cannot be aligned");
}

// ---- queries ----

class SeriesQueryParser {
 public:
  explicit SeriesQueryParser(ArgList args) : args_(args) {}

  absl::StatusOr<SeriesQuery> ParseByKeys(size_t key_count, Direction direction) {
    key_count_ = key_count;
    ReadBounds(direction);
    while (!args_.done()) {
      if (!ReadRangeOption()) args_.FailAtUnknown();
    }
    FinishRange();
    return args_.Finish(std::move(query_));
  }

  absl::StatusOr<SeriesQuery> ParseByLabels(std::string_view command) {
    if (command == "ts.queryindex") {
      query_.shape = SeriesQuery::Shape::kKeys;
      ReadFilter();
    } else if (command == "ts.querylabels") {
      ReadLabelListing();
    } else {
      ReadSamplesByLabels(command);
    }
    if (!args_.done()) args_.FailAtUnknown();
    // Prometheus has a rule of its own for that.
    args_.Need(query_.filter.empty() || query_.filter.IsBounded() || command == "ts._fetch",
               "please provide at least one matcher");
    return args_.Finish(std::move(query_));
  }

 private:
  bool AtKeyword() const {
    return std::any_of(std::begin(kQueryKeywords), std::end(kQueryKeywords),
                       [&](std::string_view keyword) { return WordIs(args_.Peek(), keyword); });
  }

  void ReadBounds(Direction direction) {
    query_.range.direction = direction;
    from_ = args_.Next();
    to_ = args_.Next();
    query_.range.from_ms = args_.Need(ParseBound(from_), "wrong fromTimestamp");
    query_.range.to_ms = args_.Need(ParseBound(to_), "wrong toTimestamp");
  }

  bool ReadRangeOption() {
    if (args_.Accept("latest")) {
      query_.latest = true;
    } else if (args_.Accept("filter_by_ts")) {
      ReadTimes();
    } else if (args_.Accept("filter_by_value")) {
      const double min = args_.Number("Couldn't parse MIN");
      args_.KeepFirst("FILTER_BY_VALUE", query_.range.only_values,
                      std::pair(min, args_.Number("Couldn't parse MAX")));
    } else if (args_.Accept("count")) {
      args_.KeepFirst("COUNT", count_, args_.Integer(1, "Couldn't parse COUNT"));
    } else if (args_.Accept("align")) {
      args_.KeepFirst("ALIGN", align_, args_.Next());
    } else if (args_.Accept("aggregation")) {
      ReadAggregation();
    } else if (args_.Accept("buckettimestamp")) {
      args_.KeepFirst("BUCKETTIMESTAMP", stamp_, ReadStamp());
    } else if (args_.Accept("timezone")) {
      args_.KeepFirst("TIMEZONE", zone_, TakeZone(args_));
    } else if (args_.Accept("empty")) {
      query_.range.fills_gaps = true;
    } else {
      return false;
    }
    return true;
  }

  void ReadTimes() {
    std::vector<int64_t> times;
    while (ParseInt64(args_.Peek())) times.push_back(args_.Integer(0, "invalid timestamp"));
    args_.Need(!times.empty(), "FILTER_BY_TS one or more arguments are missing");
    args_.Need(times.size() <= kFilterTimesMax, "FILTER_BY_TS takes at most 128 timestamps");
    std::sort(times.begin(), times.end());
    if (!query_.range.only_times.empty()) return args_.NoteRepeated("FILTER_BY_TS");
    query_.range.only_times = std::move(times);
  }

  void ReadAggregation() {
    std::vector<std::vector<Aggregator>> by_key;
    for (size_t key = 0; key < key_count_; ++key) by_key.push_back(TakeAggregators(args_));
    const Buckets buckets = TakeBuckets(args_);
    if (!query_.aggregators_by_key.empty()) return args_.NoteRepeated("AGGREGATION");
    query_.range.aggregators = by_key[0];
    query_.range.buckets = buckets;
    query_.aggregators_by_key = std::move(by_key);
  }

  RangeQuery::Stamp ReadStamp() {
    if (args_.Accept("+") || args_.Accept("end")) return RangeQuery::Stamp::kEnd;
    if (args_.Accept("~") || args_.Accept("mid")) return RangeQuery::Stamp::kMiddle;
    args_.Need(args_.Accept("-") || args_.Accept("start"), "unknown BUCKETTIMESTAMP parameter");
    return RangeQuery::Stamp::kStart;
  }

  int64_t Alignment(std::string_view align) {
    args_.Need(!query_.range.aggregators.empty(),
               "ALIGN parameter can only be used with AGGREGATION");
    if (align == "-" || WordIs(align, "start")) {
      args_.Need(from_ != "-", "start alignment can only be used with explicit start timestamp");
      return query_.range.from_ms;
    }
    if (align == "+" || WordIs(align, "end")) {
      args_.Need(to_ != "+", "end alignment can only be used with explicit end timestamp");
      return query_.range.to_ms;
    }
    return args_.Need(ParseBound(align), "unknown ALIGN parameter");
  }

  void FinishRange() {
    RangeQuery& range = query_.range;
    if (count_) range.rows_max = static_cast<size_t>(*count_);
    if (align_) range.buckets.align_ms = Alignment(*align_);
    if (range.aggregators.empty() && (stamp_ || range.fills_gaps))
      args_.inexact.Add(Inexact::kNoAggregation);
    range.stamp = stamp_.value_or(range.stamp);
    range.buckets.zone = zone_.value_or(nullptr);
    CheckBuckets(args_, range.buckets);
  }

  void ReadFilter() {
    args_.Need(!args_.done() && !AtKeyword(), "missing labels for filter argument");
    while (!args_.done() && !AtKeyword()) {
      const std::string_view matcher = args_.Next();
      args_.Need(query_.filter.Add(matcher), matcher.size() > kPatternBytesMax
                                                 ? "failed parsing labels: a pattern has at most "
                                                   "262144 bytes, unless it only lists values"
                                                 : "failed parsing labels");
    }
  }

  void ReadLabelListing() {
    query_.shape = SeriesQuery::Shape::kLabelNames;
    if (args_.Accept("values")) {
      query_.shape = SeriesQuery::Shape::kLabelValues;
      args_.Need(!args_.done(), "wrong number of arguments for VALUES");
      query_.label = args_.Next();
    } else {
      args_.Need(args_.Accept("labels"), "unknown subtype, must be one of LABELS|VALUES");
    }
    if (args_.done()) return;
    args_.Need(args_.Accept("filter"), "unknown argument, expected FILTER");
    args_.Need(!args_.done(), "FILTER given with no filter expressions");
    ReadFilter();
  }

  void ReadSelectedLabels() {
    std::vector<std::string_view>& names = query_.selected_labels;
    while (!args_.done() && !AtKeyword()) names.push_back(args_.Next());
    args_.Need(!names.empty(), "SELECT_LABELS should have at least 1 parameter");
    args_.Need(names.size() <= kSelectedLabelsMax, "reached max size for SELECT_LABELS");
  }

  void ReadGrouping() {
    using Function = Aggregator::Function;
    args_.Need(!query_.filter.empty(), "GROUPBY should always come after filter");
    const std::string_view label = args_.Next();
    args_.Need(args_.Accept("reduce"), "GROUPBY needs a label and REDUCE");
    const Aggregator reducer = args_.Need(Aggregator::Parse(args_.Next()), "Invalid reducer type");
    args_.Need(reducer.function != Function::kFirst && reducer.function != Function::kLast &&
                   reducer.function != Function::kTwa,
               "Invalid reducer type");
    args_.KeepFirst("GROUPBY", query_.grouping, SeriesQuery::Grouping{label, reducer});
  }

  void ReadFetchOptions() {
    if (args_.Accept("prefix")) query_.key_prefix = args_.Next();
    if (args_.Accept("limit")) {
      query_.total_rows_max = static_cast<size_t>(args_.Integer(0, "Couldn't parse LIMIT"));
    }
    if (args_.Accept("list")) {
      query_.shape = SeriesQuery::Shape::kCount;
      query_.listed_bytes_max = static_cast<size_t>(args_.Integer(0, "Couldn't parse LIST"));
    } else if (args_.Accept("keys")) {
      const int64_t count = args_.Integer(1, "Couldn't parse KEYS");
      for (int64_t i = 0; i < count && args_.status().ok(); ++i) {
        args_.Need(!args_.done(), "Couldn't parse KEYS");
        query_.keys.push_back(args_.Next());
      }
    }
  }

  void ReadSamplesByLabels(std::string_view command) {
    const bool ranges = command != "ts.mget";
    if (ranges) ReadBounds(command == "ts.mrevrange" ? Direction::kBackward : Direction::kForward);
    if (!ranges) query_.shape = SeriesQuery::Shape::kLastSample;
    // Grafana's Redis data source sends its bucket length here when no aggregation is chosen.
    if (ranges && ParseInt64(args_.Peek())) {
      args_.Next();
      args_.inexact.Add(Inexact::kNoAggregation);
    }
    if (command == "ts._fetch") ReadFetchOptions();
    while (!args_.done()) {
      if (args_.Accept("filter")) {
        ReadFilter();
      } else if (args_.Accept("withlabels")) {
        query_.with_labels = true;
      } else if (args_.Accept("selected_labels")) {
        ReadSelectedLabels();
      } else if (args_.Accept("latest")) {
        query_.latest = true;
      } else if (ranges && args_.Accept("groupby")) {
        ReadGrouping();
      } else if (ranges && args_.Accept("excludeempty")) {
        query_.excludes_empty = true;
      } else if (!ranges || !ReadRangeOption()) {
        args_.FailAtUnknown();
      }
    }
    FinishRange();
    args_.Need(!query_.filter.empty() || !query_.keys.empty(), "missing FILTER argument");
    args_.Need(!query_.with_labels || query_.selected_labels.empty(),
               "cannot accept WITHLABELS and SELECT_LABELS together");
    if (!query_.grouping) return;
    args_.Need(query_.range.aggregators.size() <= 1,
               "GROUPBY is not allowed when multiple aggregators are specified");
    args_.Need(!query_.excludes_empty, "EXCLUDEEMPTY is not allowed with GROUPBY");
  }

  SeriesArgs args_;
  SeriesQuery query_;
  size_t key_count_ = 1;
  std::string_view from_, to_;
  std::optional<int64_t> count_;
  std::optional<std::string_view> align_;
  std::optional<RangeQuery::Stamp> stamp_;
  std::optional<const TimeZone*> zone_;
};

// Reads up to 15 digits with a point. They and the power of ten are exact doubles, so their quotient is correctly rounded (Clinger).
// Returns NaN for any other text.
double ParseShortDecimal(std::string_view text) {
  constexpr double kOtherText = std::numeric_limits<double>::quiet_NaN();
  const bool negative = text.starts_with('-');
  if (negative) text.remove_prefix(1);
  if (text.empty() || text.size() > 15 || text == ".") return kOtherText;
  int64_t digits = 0, divisor = 0;
  for (const char c : text) {
    if (c >= '0' && c <= '9') {
      digits = digits * 10 + (c - '0');
      divisor *= 10;
    } else if (c == '.' && divisor == 0) {
      divisor = 1;
    } else {
      return kOtherText;
    }
  }
  const double value =
      static_cast<double>(digits) / static_cast<double>(std::max<int64_t>(divisor, 1));
  return negative ? -value : value;
}

}  // namespace

std::optional<double> ParseValue(std::string_view text) {
  if (const double value = ParseShortDecimal(text); !std::isnan(value)) return value;
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return std::isnan(value) ? std::numeric_limits<double>::quiet_NaN() : value;
}

std::optional<int64_t> ParseBound(std::string_view text) {
  if (text == "-") return 0;
  if (text == "+") return kTimeMaxMs;
  const std::optional<int64_t> time_ms = ParseInt64(text);
  return time_ms >= 0 ? time_ms : std::nullopt;
}

void WriteOptions::ApplyTo(SeriesSettings& settings) const {
  settings.retention_ms = retention_ms.value_or(settings.retention_ms);
  settings.layout.chunk_bytes = chunk_bytes.value_or(settings.layout.chunk_bytes);
  settings.layout.compressed = compressed.value_or(settings.layout.compressed);
  settings.policy = policy.value_or(settings.policy);
  if (ignore) std::tie(settings.ignore_time_ms, settings.ignore_value) = *ignore;
}

absl::Status WriteOptions::CheckForClient() const {
  if (!repeated.empty()) return absl::InvalidArgumentError(RepeatedOptionError(repeated));
  const std::string_view refusal = RefusalOf(inexact);
  return refusal.empty() ? absl::OkStatus() : absl::InvalidArgumentError(std::string(refusal));
}

absl::StatusOr<WriteOptions> ParseWriteOptions(ArgList list) {
  SeriesArgs args(list);
  WriteOptions options;
  std::optional<bool> bare_encoding;  // of old clients
  while (!args.done()) {
    if (args.Accept("retention")) {
      args.KeepFirst("RETENTION", options.retention_ms,
                     args.Integer(0, "Couldn't parse RETENTION"));
    } else if (args.Accept("chunk_size")) {
      args.KeepFirst("CHUNK_SIZE", options.chunk_bytes, TakeChunkSize(args));
    } else if (args.Accept("encoding")) {
      args.KeepFirst("ENCODING", options.compressed,
                     args.Need(TakeEncoding(args), "unknown ENCODING parameter"));
    } else if (const std::optional<bool> compressed = TakeEncoding(args)) {
      args.KeepFirst("ENCODING", bare_encoding, compressed);
    } else if (args.Accept("duplicate_policy")) {
      args.KeepFirst("DUPLICATE_POLICY", options.policy, TakePolicy(args));
    } else if (args.Accept("ignore")) {
      const int64_t time_ms = args.Integer(0, "Couldn't parse IGNORE");
      const double value = args.Number("Couldn't parse IGNORE");
      args.Need(value >= 0, "Couldn't parse IGNORE");
      args.KeepFirst("IGNORE", options.ignore, std::pair(time_ms, value));
    } else if (args.Accept("labels")) {
      args.KeepFirst("LABELS", options.labels, TakeLabels(args));
    } else if (!TakeSampleOption(args, &options)) {
      args.FailAtUnknown();
    }
  }
  if (bare_encoding) args.KeepFirst("ENCODING", options.compressed, bare_encoding);
  if (options.chunk_bytes > kChunkBytesInMemoryMax) args.inexact.Add(Inexact::kChunkSize);
  return args.Finish(std::move(options));
}

absl::StatusOr<WriteOptions> ParseSampleOptions(ArgList list, bool from_client) {
  SeriesArgs args(list);
  WriteOptions options;
  while (!args.done()) {
    if (args.Accept("labels")) {
      while (!args.done() && !IsWriteKeyword(args.Peek())) {
        args.Next();
        args.Next();
      }
    } else if (!TakeSampleOption(args, &options)) {
      if (from_client) {
        SkipSeriesOption(args);
      } else {
        args.Next();
      }
    }
  }
  return args.Finish(std::move(options));
}

absl::StatusOr<CompactionRule> ParseRule(ArgList list) {
  SeriesArgs args(list);
  args.Need(args.Accept("aggregation"), "Couldn't parse AGGREGATION");
  const std::vector<Aggregator> aggregators = TakeAggregators(args);
  args.Need(aggregators.size() == 1, "CREATERULE requires exactly one aggregation type");
  CompactionRule rule{"", aggregators[0], TakeBuckets(args)};
  if (!args.done() && !WordIs(args.Peek(), "timezone")) {
    rule.buckets.align_ms = args.Integer(0, "Couldn't parse alignTimestamp");
  }
  if (args.Accept("timezone")) rule.buckets.zone = TakeZone(args);
  if (!args.done()) args.FailAtUnknown();
  CheckBuckets(args, rule.buckets);
  return args.Finish(std::move(rule));
}

absl::StatusOr<SeriesQuery> ParseKeyQuery(ArgList args, size_t key_count, Direction direction) {
  return SeriesQueryParser(args).ParseByKeys(key_count, direction);
}

absl::StatusOr<SeriesQuery> ParseLabelQuery(std::string_view command, ArgList args) {
  return SeriesQueryParser(args).ParseByLabels(command);
}

absl::StatusOr<ReadOptions> ParseReadOptions(ArgList list) {
  SeriesArgs args(list);
  ReadOptions options;
  while (!args.done()) {
    if (!options.block_ms && args.Accept("block")) {
      options.block_ms = args.Integer(0, "BLOCK milliseconds must be a non-negative integer");
      options.count_min =
          static_cast<size_t>(args.Integer(1, "BLOCK min_count must be a positive integer"));
    } else if (options.count_max == SIZE_MAX && args.Accept("max_count")) {
      options.count_max =
          static_cast<size_t>(args.Integer(1, "MAX_COUNT must be a positive integer"));
    } else {
      args.FailAtUnknown();
    }
  }
  args.Need(options.count_min <= options.count_max, "BLOCK min_count must be <= MAX_COUNT");
  return args.Finish(options);
}

}  // namespace norn::timeseries
