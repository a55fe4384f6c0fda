// The commands that write.
//
// A replica may have other defaults and another clock. So a new series is propagated as RESTORE of its empty value, and a sample whose
// fate depends on a policy or on the time as TS.ADD with both spelled out. Replicas run the rules themselves.

#include <algorithm>
#include <bit>
#include <cmath>
#include <string>
#include <vector>

#include "engine/base/plant.h"
#include "engine/command/arguments.h"
#include "engine/command/keys_ahead.h"
#include "engine/command/node_control.h"
#include "engine/families/timeseries/end_mark.h"
#include "engine/families/timeseries/redis_options.h"
#include "engine/families/timeseries/series_args.h"
#include "engine/families/timeseries/series_defaults.h"
#include "engine/families/timeseries/series_handlers.h"
#include "engine/families/timeseries/series_keys.h"
#include "engine/families/timeseries/series_replies.h"
#include "engine/session/redis_source.h"

namespace norn::timeseries {
namespace {

constexpr ErrorText kNotSeries = "ERR TSDB: the key is not a TSDB key";
constexpr ErrorText kInvalidValue = "ERR TSDB: invalid value";
constexpr ErrorText kTooOld = "ERR TSDB: Timestamp is older than retention";
constexpr ErrorText kDuplicateRefused =
    "ERR TSDB: Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK "
    "mode, or either current or new value is NaN and DUPLICATE_POLICY is MAX/MIN/SUM";

// The node has checked the configuration at its start.
SeriesDefaults DefaultsOf(const CommandContext& c) { return *ReadSeriesDefaults(c.node.config()); }

// Returns the options of a command of Redis, and notes if they are not `own`, which norn has read. `is_same` tells that too.
absl::StatusOr<WriteOptions> OptionsAsInRedis(const CommandContext& c, RedisOptionUse use,
                                              const absl::StatusOr<WriteOptions>& own,
                                              bool* is_same) {
  absl::StatusOr<WriteOptions> options = ParseRedisOptions(c.words, use, c.session.redis->release);
  *is_same = options.ok() && own.ok() && AreSameOptions(*options, *own);
  if (!*is_same) c.session.redis->translated = c.word(0);
  return options;
}

// ---- creation ----

void StoreNew(CommandContext& c, const Key& key, std::unique_ptr<Series> series) {
  if (c.effect.wanted()) {
    series->EmitRebuild(key.bytes, [&](ArgList args) { c.effect.Instead(args); });
  }
  kSeriesKeys.Store(c, key, {}, std::move(series));
}

std::unique_ptr<Series> NewSeries(const SeriesDefaults& defaults, const WriteOptions& options) {
  SeriesSettings settings = defaults.settings;
  options.ApplyTo(settings);
  auto series = std::make_unique<Series>(settings);
  if (options.labels) series->set_labels(*options.labels);
  return series;
}

std::string AutomaticName(std::string_view source, const SeriesDefaults::AutomaticRule& rule) {
  std::string name(source);
  name.append("_").append(CapitalName(rule.aggregator)).append("_").append(rule.buckets.Text());
  if (rule.buckets.align_ms != 0) name.append("_").append(Int64Text(rule.buckets.align_ms).view());
  return name;
}

// What becomes of an automatic compaction that has outlived its source, when the source is created again.
enum class OldCompactions : uint8_t { kLeave, kResume };

// Creates the destination of an automatic rule, unless its name is taken.
void AddAutomaticRule(CommandContext& c, const Key& key, const SeriesDefaults& defaults,
                      const SeriesDefaults::AutomaticRule& rule, OldCompactions old,
                      Series& source) {
  const std::string name = AutomaticName(key.bytes, rule);
  const Key destination_key = c.keys.MakeKey(name);
  if (const EntryRef taken = c.DbFor(destination_key).FindForWrite(destination_key, c.moment)) {
    const Series* const series = kSeriesKeys.Find(taken);
    if (old == OldCompactions::kResume && series != nullptr &&
        series->links().source == key.bytes) {
      source.links().rules.push_back({name, rule.aggregator, rule.buckets});
    }
    return;
  }
  auto destination = std::make_unique<Series>(
      SeriesSettings{.retention_ms = rule.retention_ms, .layout = defaults.settings.layout});
  LabelSet labels = source.labels();
  labels.Add({"aggregation", CapitalName(rule.aggregator)});
  labels.Add({"time_bucket", rule.buckets.Text()});
  destination->set_labels(labels);
  destination->links().source = key.bytes;
  StoreNew(c, destination_key, std::move(destination));
  source.links().rules.push_back({name, rule.aggregator, rule.buckets});
}

// Creates a series for its first sample, with the automatic rules. Returns null if the command has replied, or runs again.
const Series* CreateForSample(CommandContext& c, const Key& key, const WriteOptions& options,
                              OldCompactions old) {
  const SeriesDefaults defaults = DefaultsOf(c);
  if (!defaults.rules.empty() && !HoldsEveryShard(c)) return nullptr;
  for (const SeriesDefaults::AutomaticRule& rule : defaults.rules) {
    if (c.keys.MakeKey(AutomaticName(key.bytes, rule)).slot == key.slot) continue;
    ReplySeriesError(c, "in a cluster, ts-compaction-policy needs a hash tag in the key");
    return nullptr;
  }
  std::unique_ptr<Series> series = NewSeries(defaults, options);
  for (const auto& rule : defaults.rules) AddAutomaticRule(c, key, defaults, rule, old, *series);
  const Series* const created = series.get();
  StoreNew(c, key, std::move(series));
  return created;
}

// ---- samples ----

// These two return an error, or fill their result.
ErrorText ReadSampleTime(const CommandContext& c, std::string_view text, int64_t* time_ms) {
  const std::optional<int64_t> parsed = text == "*" ? c.moment.now_ms : ParseInt64(text);
  if (!parsed) return "ERR TSDB: invalid timestamp";
  if (*parsed < 0) return "ERR TSDB: invalid timestamp, must be a nonnegative integer";
  *time_ms = *parsed;
  return kNoError;
}

// The time that was read last. The samples of a batch often share it.
struct RecentTime {
  std::string_view text = "0";
  int64_t time_ms = 0;
};

// Reads the time at `at`, and the value behind it.
ErrorText ReadSample(const CommandContext& c, size_t at, RecentTime& recent, Sample* sample) {
  const std::optional<double> value = ParseValue(c.word(at + 1));
  if (!value || std::isinf(*value)) return kInvalidValue;
  if (c.word(at) != recent.text) {
    const ErrorText error = ReadSampleTime(c, c.word(at), &recent.time_ms);
    if (error != kNoError) return error;
    recent.text = c.word(at);
  }
  *sample = {recent.time_ms, *value};
  return kNoError;
}

SourceChange ChangeOfSample(const Series& series, Sample sample) {
  SourceChange change{sample.time_ms, sample.time_ms, series.last_ms()};
  change.ends_gap = change.last_before_ms && change.appended() &&
                    std::isnan(series.samples().last().value) && !std::isnan(sample.value);
  return change;
}

bool HoldsDestinations(CommandContext& c, const Series& series, Sample sample) {
  return c.next == nullptr || !NeedsDestinations(series, ChangeOfSample(series, sample)) ||
         HoldsEveryShard(c);
}

DuplicatePolicy PolicyOf(const CommandContext& c, const Series& series) {
  const DuplicatePolicy own = series.settings().policy;
  return own == DuplicatePolicy::kUnset ? DefaultsOf(c).policy : own;
}

struct SampleWrite {
  bool stored() const {
    return outcome == WriteOutcome::kAdded || outcome == WriteOutcome::kResolved;
  }

  Sample sample;
  DuplicatePolicy policy = DuplicatePolicy::kUnset;  // afterwards the one that was consulted
  WriteOutcome outcome = WriteOutcome::kRefused;
  bool replaces = false;  // by Series::Replace
};

// Returns the bits of the value at this time. Unlike doubles, they also compare equal for a NaN.
std::optional<uint64_t> BitsAt(const Series& series, int64_t time_ms) {
  std::optional<uint64_t> bits;
  series.samples().Scan(time_ms, time_ms, Direction::kForward, [&](std::span<const Sample> run) {
    bits = std::bit_cast<uint64_t>(run[0].value);
    return false;
  });
  return bits;
}

// Writes a sample and feeds the rules. Requires HoldsDestinations. `found` is invalid afterwards.
void WriteSample(CommandContext& c, const Key& key, EntryRef found, const Series& series,
                 SampleWrite* write) {
  const int64_t time_ms = write->sample.time_ms;
  if (write->policy == DuplicatePolicy::kUnset && series.MayNeedPolicy(time_ms)) {
    write->policy = PolicyOf(c, series);
  }
  SourceChange change = ChangeOfSample(series, write->sample);
  const bool has_rules = !series.links().rules.empty();
  const std::optional<uint64_t> bits_before =
      has_rules && !change.appended() ? BitsAt(series, time_ms) : std::nullopt;
  kSeriesKeys.ChangeValue(c, key, found, [write](Series& changed) {
    write->outcome = write->replaces ? changed.Replace(write->sample)
                                     : changed.Write(write->sample, write->policy);
  });
  if (!write->stored()) return;
  c.DbFor(key).NoteChanges(key, 1);
  if (!has_rules) return;
  change.repeated = bits_before && bits_before == BitsAt(series, time_ms);
  FeedRules(c, key, series, change);
}

// `time` is the argument, if the caller has it. Digits are canonical there, and need not be formatted again.
void ReplyWrite(CommandContext& c, const Series& series, const SampleWrite& write,
                std::string_view time = "*") {
  if (write.stored() && time != "*") {
    c.reply.out().Append(':');
    c.reply.Raw(time);
    return c.reply.Raw("\r\n");
  }
  if (write.stored()) return c.reply.Integer(write.sample.time_ms);
  if (write.outcome == WriteOutcome::kIgnored) return c.reply.Integer(*series.last_ms());
  c.reply.Error(write.outcome == WriteOutcome::kTooOld ? kTooOld : kDuplicateRefused);
}

void PropagateWrite(CommandContext& c, std::string_view key, const SampleWrite& write) {
  if (!c.effect.wanted() || !write.stored()) return;
  const Int64Text time(write.sample.time_ms);
  const DoubleText value(write.sample.value);
  if (write.policy == DuplicatePolicy::kUnset || NORN_PLANTED("series-policy")) {
    return c.effect.Instead({"TS.ADD", key, time.view(), value.view()});
  }
  c.effect.Instead(
      {"TS.ADD", key, time.view(), value.view(), "ON_DUPLICATE", PolicyName(write.policy)});
}

// Refuses a client the options that would not be carried out. Those of a primary or an AOF are only logged.
absl::Status AdmitOptions(CommandContext& c, const WriteOptions& options) {
  if (options.inexact.empty()) return absl::OkStatus();
  absl::Status status = c.session.from_primary ? absl::OkStatus() : options.CheckForClient();
  if (status.ok()) c.node.WarnOnce(options.inexact);
  return status;
}

// The series of TS.ADD or TS.INCRBY, which may have to be created.
class TargetSeries {
 public:
  explicit TargetSeries(CommandContext& c)
      : c_(c),
        key_(c.KeyAt(1)),
        found_(c.DbFor(key_).FindForWrite(key_, c.moment)),
        series_(kSeriesKeys.Find(found_)) {}

  const Key& key() const { return key_; }
  bool has_other_type() const { return found_ && series_ == nullptr; }
  // Null until it is created.
  const Series* series() const { return series_; }

  // `use` names the option of the sample.
  absl::StatusOr<WriteOptions> ReadOptions(size_t from, RedisOptionUse use) const {
    const ArgList args = c_.words.subspan(from);
    auto options = series_ == nullptr ? ParseWriteOptions(args)
                                      : ParseSampleOptions(args, !c_.session.from_primary);
    if (c_.session.redis != nullptr) {
      use.settings = use.encoding = series_ == nullptr;
      bool is_same = false;
      options = OptionsAsInRedis(c_, use, options, &is_same);
    }
    if (!options.ok()) return options;
    if ((options->timestamp && !use.timestamp) || (options->on_duplicate && !use.on_duplicate)) {
      options->inexact.Add(Inexact::kOtherSampleOption);
    }
    if (absl::Status status = AdmitOptions(c_, *options); !status.ok()) return status;
    return options;
  }

  // Writes and replies. Returns false if it has not stored the sample.
  bool Write(const WriteOptions& options, std::string_view event, SampleWrite* write) {
    if (series_ == nullptr) {
      series_ = CreateForSample(c_, key_, options, OldCompactions::kLeave);
      if (series_ == nullptr) return false;
      found_ = c_.DbFor(key_).FindAny(key_);
    }
    if (!HoldsDestinations(c_, *series_, write->sample)) return false;
    WriteSample(c_, key_, found_, *series_, write);
    if (write->stored()) c_.Notify(config::kNotifyModule, event, key_.bytes);
    ReplyWrite(c_, *series_, *write);
    return write->stored();
  }

 private:
  CommandContext& c_;
  const Key key_;
  EntryRef found_;
  const Series* series_;
};

void Increment(CommandContext& c, double sign, std::string_view event) {
  TargetSeries target(c);
  if (target.has_other_type()) return c.reply.Error(kWrongType);
  const std::optional<double> step = ParseValue(c.word(2));
  if (!step || std::isnan(*step)) return ReplySeriesError(c, "invalid increase/decrease value");
  const absl::StatusOr<WriteOptions> options = target.ReadOptions(3, {.timestamp = true});
  if (!options.ok()) return ReplySeriesError(c, options.status());
  SampleWrite write{{0, 0}, DuplicatePolicy::kLast};
  const ErrorText error =
      ReadSampleTime(c, options->timestamp.value_or("*"), &write.sample.time_ms);
  if (error != kNoError) return c.reply.Error(error);
  if (target.series() != nullptr && !target.series()->samples().empty()) {
    const Sample& last = target.series()->samples().last();
    if (write.sample.time_ms < last.time_ms) {
      return ReplySeriesError(
          c, "timestamp must be equal to or higher than the maximum existing timestamp");
    }
    if (std::isnan(last.value)) return ReplySeriesError(c, "cannot increment/decrement NaN value");
    write.sample.value = last.value;
  }
  write.sample.value += sign * *step;
  if (!target.Write(*options, event, &write) || !c.effect.wanted()) return;
  c.effect.Instead({sign > 0 ? "TS.INCRBY" : "TS.DECRBY", c.word(1), c.word(2), "TIMESTAMP",
                    Int64Text(write.sample.time_ms).view()});
}

// Returns whether TS.MADD can run with the shards that it holds.
bool HoldsShardsForAll(CommandContext& c) {
  if (c.next == nullptr) return true;
  for (size_t at = 1; at < c.count(); at += 3) {
    const Key key = c.KeyAt(at);
    const Series* const series = kSeriesKeys.Find(c.DbFor(key).FindAny(key));
    if (series != nullptr && !series->links().rules.empty()) return HoldsEveryShard(c);
  }
  return true;
}

// ---- rules ----

// Finds the series at args 1 and 2. Returns false if the command has replied, or runs again.
bool FindRuleEnds(CommandContext& c, const Series** source, const Series** destination) {
  if (!HoldsEveryShard(c)) return false;
  for (const size_t at : {1, 2}) {
    const Key key = c.KeyAt(at);
    const Series* const series = kSeriesKeys.Need(c, c.DbFor(key).FindForWrite(key, c.moment));
    if (series == nullptr) return false;
    *(at == 1 ? source : destination) = series;
  }
  return true;
}

// Returns whether a rule that `counts` is in force.
bool FeedsAny(CommandContext& c, const Key& key, const Series& series,
              absl::FunctionRef<bool(const CompactionRule&)> counts) {
  const std::vector<CompactionRule>& rules = series.links().rules;
  return std::any_of(rules.begin(), rules.end(), [&](const CompactionRule& rule) {
    return counts(rule) && DestinationOf(c, key, rule) != nullptr;
  });
}

void RemoveRuleTo(std::string_view destination, Series& source) {
  std::erase_if(source.links().rules,
                [&](const CompactionRule& rule) { return rule.destination == destination; });
}

// Reads the options of TS.CREATE and TS.ALTER. Returns nullopt after an error reply. `is_portable`: the arguments mean that to norn.
std::optional<WriteOptions> ReadSeriesOptions(CommandContext& c, bool creates, bool* is_portable) {
  absl::StatusOr<WriteOptions> options = ParseWriteOptions(c.words.subspan(2));
  *is_portable = true;
  if (c.session.redis != nullptr) {
    options = OptionsAsInRedis(c, {.settings = true, .encoding = creates}, options, is_portable);
  }
  absl::Status status = options.ok() ? AdmitOptions(c, *options) : options.status();
  if (status.ok() && (options->on_duplicate || options->timestamp)) {
    status = absl::InvalidArgumentError("this option needs a sample");
  }
  if (status.ok()) return *std::move(options);
  ReplySeriesError(c, status);
  return std::nullopt;
}

// Propagates the series with all its samples, for labels that the arguments of TS.ALTER cannot name.
void PropagateSeries(CommandContext& c, const Key& key) {
  if (!c.effect.wanted()) return;
  const EntryRef entry = c.DbFor(key).FindAny(key);
  const Int64Text deadline_ms(entry->has_deadline() ? entry->deadline_ms() : 0);
  EmitRestore(*kSeriesKeys.Find(entry), key.bytes, [&](ArgList restore) {
    c.effect.Instead({restore[0], key.bytes, deadline_ms.view(), restore[3], "REPLACE", "ABSTTL"});
  });
}

// Reads "retention samples [name value]..." of TS._PUT.
std::optional<WriteOptions> ReadPutOptions(const CommandContext& c) {
  WriteOptions options;
  options.labels.emplace();
  if (!c.word(2).empty()) {
    options.retention_ms = ParseInt64(c.word(2));
    if (options.retention_ms < 0) return std::nullopt;
  }
  for (size_t at = 4; at < c.count(); at += 2) {
    if (at + 1 == c.count() || c.word(at).empty() || c.word(at + 1).empty()) return std::nullopt;
    options.labels->Add({c.word(at), c.word(at + 1)});
  }
  return options;
}

// Stands in the place of the retention in a propagated TS._PUT whose samples replace others. Without it, a replica or a log gives them
// the policy `last`, as 0.3.0 did.
constexpr std::string_view kPutReplaces = "replace";

// Writes one sample of TS._PUT. Requires HoldsDestinations.
WriteOutcome PutSample(CommandContext& c, const Key& key, const Series& series, Sample sample) {
  const bool is_own = !c.session.from_primary;
  if (is_own && series.Ignores(sample) && PolicyOf(c, series) == DuplicatePolicy::kLast) {
    return WriteOutcome::kIgnored;
  }
  SampleWrite write{sample, DuplicatePolicy::kLast};
  write.replaces = is_own || c.word(2) == kPutReplaces;
  WriteSample(c, key, c.DbFor(key).FindAny(key), series, &write);
  if (!write.stored()) return write.outcome;
  // A replica must not apply IGNORE, which the policy `first` rules out for a new time.
  const bool may_be_ignored = series.settings().ignores_some();
  if (std::isfinite(sample.value) && (!may_be_ignored || write.outcome == WriteOutcome::kAdded)) {
    if (may_be_ignored) write.policy = DuplicatePolicy::kFirst;
    PropagateWrite(c, key.bytes, write);
  } else {
    c.effect.Instead(
        {"TS._PUT", key.bytes, write.replaces ? kPutReplaces : "", BytesOfSamples({&sample, 1})});
  }
  return write.outcome;
}

}  // namespace
}  // namespace norn::timeseries

namespace norn::handlers {

namespace ts = timeseries;

void TsCreate(CommandContext& c) {
  bool is_portable = true;
  const std::optional<ts::WriteOptions> options =
      ts::ReadSeriesOptions(c, /*creates=*/true, &is_portable);
  if (!options) return;
  const Key key = c.KeyAt(1);
  if (c.DbFor(key).FindForWrite(key, c.moment))
    return ts::ReplySeriesError(c, "key already exists");
  ts::StoreNew(c, key, ts::NewSeries(ts::DefaultsOf(c), *options));
  c.Notify(config::kNotifyModule, "ts.create", key.bytes);
  c.reply.Ok();
}

void TsAlter(CommandContext& c) {
  bool is_portable = true;
  const std::optional<ts::WriteOptions> options =
      ts::ReadSeriesOptions(c, /*creates=*/false, &is_portable);
  if (!options) return;
  const Key key = c.KeyAt(1);
  Db& db = c.DbFor(key);
  const EntryRef found = db.FindForWrite(key, c.moment);
  const ts::Series* const altered = ts::kSeriesKeys.Need(c, found);
  if (altered == nullptr) return;
  const int64_t old_retention_ms = altered->settings().retention_ms;
  db.ChangeLabels(found, [&](Object& object) {
    auto& series = static_cast<ts::Series&>(object);
    ts::SeriesSettings settings = series.settings();
    options->ApplyTo(settings);
    series.set_settings(settings);
    if (options->labels) series.set_labels(*options->labels);
  });
  db.NoteChanges(key, 1);
  ts::AdaptEndMark(c, key, *ts::kSeriesKeys.Find(db.FindAny(key)), old_retention_ms);
  if (!is_portable) ts::PropagateSeries(c, key);
  c.Notify(config::kNotifyModule, "ts.alter", key.bytes);
  c.reply.Ok();
}

void TsAdd(CommandContext& c) {
  ts::SampleWrite write{};
  ts::RecentTime recent;
  if (const ErrorText error = ts::ReadSample(c, 2, recent, &write.sample); error != kNoError) {
    return c.reply.Error(error);
  }
  ts::TargetSeries target(c);
  if (target.has_other_type()) return c.reply.Error(ts::kNotSeries);
  const absl::StatusOr<ts::WriteOptions> options = target.ReadOptions(4, {.on_duplicate = true});
  if (!options.ok()) return ts::ReplySeriesError(c, options.status());
  write.policy = options->on_duplicate.value_or(ts::DuplicatePolicy::kUnset);
  if (target.Write(*options, "ts.add", &write)) ts::PropagateWrite(c, c.word(1), write);
}

void TsMAdd(CommandContext& c) {
  if (c.count() % 3 != 1) return ReplyWrongArity(c);
  if (!ts::HoldsShardsForAll(c)) return;
  std::vector<ts::SampleWrite> writes;  // to propagate, unless the command itself will do
  if (c.effect.wanted()) writes.reserve(c.count() / 3);
  bool verbatim = true;
  ts::RecentTime recent;
  c.reply.Array(c.count() / 3);
  KeysAhead keys(c, 1, 3);
  for (size_t at = 1; at < c.count(); at += 3) {
    const Key key = keys.Next();
    const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment);
    const ts::Series* const series = ts::kSeriesKeys.Find(found);
    ts::SampleWrite write{};
    const ErrorText error = ts::ReadSample(c, at + 1, recent, &write.sample);
    if (error != kNoError || series == nullptr) {
      c.reply.Error(error != kNoError ? error : ts::kNotSeries);
    } else {
      ts::WriteSample(c, key, found, *series, &write);
      ts::ReplyWrite(c, *series, write, c.word(at + 1));
    }
    c.Notify(config::kNotifyModule, "ts.add", key.bytes);
    if (!c.effect.wanted()) continue;
    writes.push_back(write);
    verbatim = verbatim && write.outcome == ts::WriteOutcome::kAdded && c.word(at + 1) != "*" &&
               !series->settings().ignores_some();
  }
  if (verbatim) return;
  for (size_t i = 0; i < writes.size(); ++i) ts::PropagateWrite(c, c.word(1 + 3 * i), writes[i]);
}

void TsIncrBy(CommandContext& c) { ts::Increment(c, 1, "ts.incrby"); }

void TsDecrBy(CommandContext& c) { ts::Increment(c, -1, "ts.decrby"); }

// TS._PUT key retention samples [name value]...: what Prometheus writes. Values keep every bit, since a staleness marker is a NaN.
void TsPut(CommandContext& c) {
  const std::optional<std::vector<ts::Sample>> samples = ts::SamplesOfBytes(c.word(3));
  const auto is_negative = [](const ts::Sample& sample) { return sample.time_ms < 0; };
  if (!samples || std::any_of(samples->begin(), samples->end(), is_negative)) {
    return ts::ReplySeriesError(c, "invalid samples, or a time before 1970");
  }
  const Key key = c.KeyAt(1);
  Db& db = c.DbFor(key);
  const std::optional<const ts::Series*> stored =
      ts::kSeriesKeys.FindOrReply(c, db.FindForWrite(key, c.moment));
  if (!stored) return;
  const ts::Series* series = *stored;
  if (series == nullptr) {
    const std::optional<ts::WriteOptions> options = ts::ReadPutOptions(c);
    if (!options) return ts::ReplySeriesError(c, "invalid retention or labels");
    series = ts::CreateForSample(c, key, *options, ts::OldCompactions::kResume);
    if (series == nullptr) return;
  }
  int64_t written_ms = c.moment.now_ms;
  for (const ts::Sample& sample : *samples) written_ms = std::max(written_ms, sample.time_ms);
  const bool marks =
      !c.session.from_primary && ts::EndMarkIsDue(*db.FindAny(key), *series, written_ms);
  const bool holds = samples->size() == 1 && !marks
                         ? ts::HoldsDestinations(c, *series, samples->front())
                         : series->links().rules.empty() || ts::HoldsEveryShard(c);
  if (!holds) return;
  int64_t too_old = 0;
  for (const ts::Sample& sample : *samples) {
    too_old += ts::PutSample(c, key, *series, sample) == ts::WriteOutcome::kTooOld ? 1 : 0;
  }
  if (marks) ts::MoveEndMark(c, key, *series, written_ms);
  c.Notify(config::kNotifyModule, "ts.add", key.bytes);
  c.reply.Integer(too_old);
}

void TsDel(CommandContext& c) {
  const std::optional<int64_t> from_ms = ts::ParseBound(c.word(2)),
                               to_ms = ts::ParseBound(c.word(3));
  if (!from_ms) return ts::ReplySeriesError(c, "wrong fromTimestamp");
  if (!to_ms) return ts::ReplySeriesError(c, "wrong toTimestamp");
  const Key key = c.KeyAt(1);
  const ts::Series* const series =
      ts::kSeriesKeys.Need(c, c.DbFor(key).FindForWrite(key, c.moment));
  if (series == nullptr || (!series->links().rules.empty() && !ts::HoldsEveryShard(c))) return;
  // A primary or a log of an older version may hold a deletion that this one refuses.
  if (!c.session.from_primary && ts::FeedsAny(c, key, *series, [&](const ts::CompactionRule& rule) {
        return ts::ErasesBeyondRetention(*series, rule, *from_ms, *to_ms);
      })) {
    return ts::ReplySeriesError(c,
                                "When a series has compactions, deleting samples or compaction "
                                "buckets beyond the series retention period is not possible");
  }
  const ts::SourceChange change{*from_ms, *to_ms, series->last_ms(), /*erased=*/true};
  size_t erased = 0;
  ts::kSeriesKeys.ChangeValue(c, key, c.DbFor(key).FindAny(key), [&](ts::Series& changed) {
    erased = changed.Erase(*from_ms, *to_ms);
  });
  if (erased > 0) {
    c.DbFor(key).NoteChanges(key, erased);
    ts::FeedRules(c, key, *series, change);
  }
  c.Notify(config::kNotifyModule, "ts.del", key.bytes);
  c.reply.Integer(static_cast<int64_t>(erased));
}

void TsCreateRule(CommandContext& c) {
  absl::StatusOr<ts::CompactionRule> rule = ts::ParseRule(c.words.subspan(3));
  if (!rule.ok()) return ts::ReplySeriesError(c, rule.status());
  const Key from = c.KeyAt(1), to = c.KeyAt(2);
  if (from.bytes == to.bytes) {
    return ts::ReplySeriesError(c, "the source key and destination key should be different");
  }
  const ts::Series *source = nullptr, *destination = nullptr;
  if (!ts::FindRuleEnds(c, &source, &destination)) return;
  if (ts::RuleInto(c, from, *source)) {
    return ts::ReplySeriesError(c, "the source key already has a source rule");
  }
  if (ts::FeedsAny(c, to, *destination, [](const ts::CompactionRule&) { return true; })) {
    return ts::ReplySeriesError(c, "the destination key already has a dst rule");
  }
  if (ts::RuleInto(c, to, *destination)) {
    return ts::ReplySeriesError(c, "the destination key already has a src rule");
  }
  rule->destination = to.bytes;
  ts::ChangeSeries(c, from, [&](ts::Series& series) {
    ts::RemoveRuleTo(to.bytes, series);
    series.links().source.reset();
    series.links().rules.push_back(*std::move(rule));
  });
  ts::ChangeSeries(c, to, [&](ts::Series& series) {
    series.links() = {std::string(from.bytes), {}};
  });
  c.Notify(config::kNotifyModule, "ts.createrule:src", from.bytes);
  c.Notify(config::kNotifyModule, "ts.createrule:dest", to.bytes);
  c.reply.Ok();
}

// Also removes a rule that waits for its deleted destination.
void TsDeleteRule(CommandContext& c) {
  const Key from = c.KeyAt(1), to = c.KeyAt(2);
  const ts::Series* const source =
      ts::kSeriesKeys.Need(c, c.DbFor(from).FindForWrite(from, c.moment));
  if (source == nullptr) return;
  const std::vector<ts::CompactionRule>& rules = source->links().rules;
  const auto rule = std::find_if(rules.begin(), rules.end(), [&](const ts::CompactionRule& one) {
    return one.destination == to.bytes;
  });
  if (rule == rules.end()) return ts::ReplySeriesError(c, "compaction rule does not exist");
  if (ts::DestinationOf(c, from, *rule) != nullptr) {
    ts::ChangeSeries(c, to, [](ts::Series& series) { series.links().source.reset(); });
  }
  ts::ChangeSeries(c, from, [&](ts::Series& series) { ts::RemoveRuleTo(to.bytes, series); });
  c.Notify(config::kNotifyModule, "ts.deleterule:src", from.bytes);
  c.Notify(config::kNotifyModule, "ts.deleterule:dest", to.bytes);
  c.reply.Ok();
}

}  // namespace norn::handlers
