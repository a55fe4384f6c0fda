// The commands that read series by their keys.

#include <algorithm>
#include <string>
#include <vector>

#include "engine/command/arguments.h"
#include "engine/command/command_budget.h"
#include "engine/command/node_control.h"
#include "engine/families/timeseries/series_args.h"
#include "engine/families/timeseries/series_defaults.h"
#include "engine/families/timeseries/series_handlers.h"
#include "engine/families/timeseries/series_keys.h"
#include "engine/families/timeseries/series_replies.h"
#include "engine/families/timeseries/time_zone.h"

namespace norn::timeseries {
namespace {

// Of TS.NRANGE, whose rows times columns grow faster than the data.
constexpr size_t kJoinedCellsMax = 100'000'000;
constexpr std::string_view kTooManyJoinedCells = "the reply would have more than 100000000 values";

// Returns nullopt if the command has replied, or runs again.
std::optional<SampleSource> NeedSamplesAt(CommandContext& c, size_t at, bool latest) {
  const Series* const series = kSeriesKeys.NeedAt(c, at);
  if (series == nullptr) return std::nullopt;
  if (latest && series->links().source && !HoldsEveryShard(c)) return std::nullopt;
  return SamplesOf(c, c.KeyAt(at), *series, latest);
}

// Runs the query behind `key_count` keys on each. Returns false if the command has replied, or runs again.
bool QueryKeys(CommandContext& c, size_t first_key, size_t key_count, Direction direction,
               RequestBudget& budget, RangeQuery* range, std::vector<SampleTable>* tables) {
  absl::StatusOr<SeriesQuery> query =
      ParseKeyQuery(c.words.subspan(first_key + key_count), key_count, direction);
  if (!query.ok()) {
    ReplySeriesError(c, query.status());
    return false;
  }
  c.node.WarnOnce(query->inexact);
  *range = std::move(query->range);
  range->budget = &budget;
  size_t fills_left = kFilledValuesMax;
  size_t columns = query->aggregators_by_key.empty() ? key_count : 0;
  for (const std::vector<Aggregator>& of_key : query->aggregators_by_key) columns += of_key.size();
  for (size_t key = 0; key < key_count; ++key) {
    const std::optional<SampleSource> samples = NeedSamplesAt(c, first_key + key, query->latest);
    if (!samples) return false;
    if (!query->aggregators_by_key.empty()) range->aggregators = query->aggregators_by_key[key];
    std::optional<SampleTable> table = RunQuery(*samples, *range, &fills_left);
    if (!budget.error().empty()) {
      c.reply.Error(budget.error());
      return false;
    }
    if (!table || (key_count > 1 && table->rows() > kJoinedCellsMax / columns)) {
      ReplySeriesError(c, table ? kTooManyJoinedCells : kTooManyEmptyBuckets);
      return false;
    }
    tables->push_back(*std::move(table));
  }
  return true;
}

void RangeOfKey(CommandContext& c, Direction direction) {
  RangeQuery range;
  std::vector<SampleTable> tables;
  CommandBudget budget(c);
  if (QueryKeys(c, 1, 1, direction, budget, &range, &tables)) ReplyRows(c.reply, tables[0]);
}

void RangeOfKeys(CommandContext& c, Direction direction) {
  const std::optional<int64_t> key_count = ParseInt64(c.word(1));
  if (key_count < 1) return ReplySeriesError(c, "numkeys must be a positive integer");
  if (static_cast<uint64_t>(*key_count) > c.count() - 4) return ReplyWrongArity(c);
  RangeQuery range;
  std::vector<SampleTable> tables;
  CommandBudget budget(c);
  if (!QueryKeys(c, 2, static_cast<size_t>(*key_count), direction, budget, &range, &tables)) return;
  const std::optional<SampleTable> joined = JoinByTime(tables, range, kJoinedCellsMax);
  if (!joined) return ReplySeriesError(c, kTooManyJoinedCells);
  if (!budget.error().empty()) return c.reply.Error(budget.error());
  c.reply.Array(joined->rows());
  for (size_t row = 0; row < joined->rows(); ++row) {
    c.reply.Array(2);
    c.reply.Integer(joined->times[row]);
    c.reply.Array(joined->columns);
    for (const double value : joined->Row(row)) ReplySampleValue(c.reply, value);
  }
}

// Returns the first time that TS.READ replies. It is unsigned, since "$" may be behind the last possible time.
std::optional<uint64_t> ReadCursor(std::string_view text, std::optional<int64_t> last_ms) {
  if (text == "$") return last_ms ? static_cast<uint64_t>(*last_ms) + 1 : 0;
  if (text == "+") return last_ms.value_or(0);
  const std::optional<int64_t> time_ms = ParseBound(text);
  return time_ms ? std::optional<uint64_t>(*time_ms) : std::nullopt;
}

// ---- TS.INFO ----

void ReplyField(ReplyWriter& reply, std::string_view name, int64_t value) {
  reply.Simple(name);
  reply.Integer(value);
}

void ReplyRules(CommandContext& c, const Key& key, const Series& series) {
  std::vector<const CompactionRule*> in_force;
  for (const CompactionRule& rule : series.links().rules) {
    if (DestinationOf(c, key, rule) != nullptr) in_force.push_back(&rule);
  }
  BeginEntries(c.reply, in_force.size());
  for (const CompactionRule* rule : in_force) {
    const Buckets& buckets = rule->buckets;
    BeginEntry(c.reply, rule->destination, buckets.by_calendar() ? 5 : 3);
    c.reply.Integer(buckets.NominalMs());
    c.reply.Simple(CapitalName(rule->aggregator));
    c.reply.Integer(buckets.align_ms);
    if (!buckets.by_calendar()) continue;
    c.reply.Simple(buckets.Text());
    c.reply.Simple(buckets.zone == nullptr ? "UTC" : buckets.zone->name);
  }
}

void ReplyChunks(ReplyWriter& reply, const Series& series) {
  const std::vector<SampleStore::ChunkFacts> chunks = series.samples().Describe();
  reply.Array(chunks.size());
  for (const SampleStore::ChunkFacts& chunk : chunks) {
    reply.Map(5);
    ReplyField(reply, "startTimestamp", chunk.first_ms);
    ReplyField(reply, "endTimestamp", chunk.last_ms);
    ReplyField(reply, "samples", static_cast<int64_t>(chunk.count));
    ReplyField(reply, "size", static_cast<int64_t>(chunk.bytes));
    reply.Simple("bytesPerSample");
    reply.Double(static_cast<double>(chunk.bytes) /
                 static_cast<double>(std::max<size_t>(chunk.count, 1)));
  }
}

void ReplyInfoFields(CommandContext& c, const Key& key, const Series& series) {
  ReplyWriter& reply = c.reply;
  const SeriesSettings& settings = series.settings();
  const SampleTable first = RunQuery(series.Visible(), {.rows_max = 1});
  ReplyField(reply, "totalSamples",
             static_cast<int64_t>(series.samples().CountFrom(series.floor_ms())));
  ReplyField(reply, "memoryUsage", static_cast<int64_t>(series.UsedBytes()));
  ReplyField(reply, "firstTimestamp", first.rows() == 0 ? 0 : first.times[0]);
  ReplyField(reply, "lastTimestamp", series.last_ms().value_or(0));
  ReplyField(reply, "retentionTime", settings.retention_ms);
  ReplyField(reply, "chunkCount", static_cast<int64_t>(series.samples().chunk_count()) + 1);
  ReplyField(reply, "chunkSize", settings.layout.chunk_bytes);
  reply.Simple("chunkType");
  reply.Simple(settings.layout.compressed ? "compressed" : "uncompressed");
  reply.Simple("duplicatePolicy");
  const bool has_policy = settings.policy != DuplicatePolicy::kUnset;
  reply.Simple(
      PolicyName(has_policy ? settings.policy : ReadSeriesDefaults(c.node.config())->policy));
  reply.Simple("labels");
  ReplyLabels(reply, series.labels());
  reply.Simple("sourceKey");
  RuleInto(c, key, series) ? reply.Bulk(*series.links().source) : reply.Null();
  reply.Simple("rules");
  ReplyRules(c, key, series);
  ReplyField(reply, "ignoreMaxTimeDiff", settings.ignore_time_ms);
  reply.Simple("ignoreMaxValDiff");
  reply.Double(settings.ignore_value);
}

}  // namespace
}  // namespace norn::timeseries

namespace norn::handlers {

namespace ts = timeseries;

void TsGet(CommandContext& c) {
  if (c.count() > 3) return ReplyWrongArity(c);
  const bool latest = c.count() == 3;
  if (latest && !WordIs(c.word(2), "latest")) return ts::ReplySeriesError(c, "wrong 3rd argument");
  const std::optional<ts::SampleSource> samples = ts::NeedSamplesAt(c, 1, latest);
  if (samples) ts::ReplyLastSample(c.reply, ts::LastSampleOf(*samples));
}

void TsRange(CommandContext& c) { ts::RangeOfKey(c, ts::Direction::kForward); }

void TsRevRange(CommandContext& c) { ts::RangeOfKey(c, ts::Direction::kBackward); }

void TsNRange(CommandContext& c) { ts::RangeOfKeys(c, ts::Direction::kForward); }

void TsNRevRange(CommandContext& c) { ts::RangeOfKeys(c, ts::Direction::kBackward); }

void TsRead(CommandContext& c) {
  const absl::StatusOr<ts::ReadOptions> options = ts::ParseReadOptions(c.words.subspan(3));
  if (!options.ok()) return ts::ReplySeriesError(c, options.status());
  const Key key = c.KeyAt(1);
  const auto series = ts::kSeriesKeys.FindOrReply(c, c.DbFor(key).Find(key, c.moment));
  if (!series) return;
  const bool exists = *series != nullptr;
  const std::optional<uint64_t> cursor =
      ts::ReadCursor(c.word(2), exists ? (*series)->last_ms() : std::nullopt);
  if (!cursor) return ts::ReplySeriesError(c, "invalid timestamp");
  const bool may_match = *cursor <= static_cast<uint64_t>(ts::kTimeMaxMs);
  const auto from_ms = static_cast<int64_t>(*cursor);
  // It runs again after each write to the key, so it only counts until it has enough.
  const size_t count =
      exists && may_match ? (*series)->samples().CountFrom(std::max(from_ms, (*series)->floor_ms()))
                          : 0;
  const bool was_deleted = !exists && c.session.blocked;
  const bool has_timed_out = c.wait == nullptr && !c.session.executing;
  if (count >= options->count_min || was_deleted || has_timed_out) {
    if (count == 0) return c.reply.Array(0);
    CommandBudget budget(c);
    const ts::RangeQuery query{
        .from_ms = from_ms, .rows_max = options->count_max, .budget = &budget};
    const ts::SampleTable table = ts::RunQuery((*series)->Visible(), query);
    return budget.error().empty() ? ts::ReplyRows(c.reply, table) : c.reply.Error(budget.error());
  }
  if (c.wait == nullptr) {
    return ts::ReplySeriesError(c, "blocking TS.READ is not allowed in a transaction or script");
  }
  *c.wait = {.keys = {key.bytes},
             .type = ValueType::kNamed,
             .on_any_change = true,
             .timeout_ms = *options->block_ms,
             .asked = true};
  if (may_match) c.wait->reread.emplace_back(2, std::to_string(*cursor));
}

void TsInfo(CommandContext& c) {
  if (c.count() > 3) return ReplyWrongArity(c);
  const bool debug = c.count() == 3 && WordIs(c.word(2), "debug");
  if (c.count() == 3 && !debug) {
    return ts::ReplySeriesError(c, "unknown argument: TS.INFO takes only DEBUG");
  }
  const ts::Series* const series = ts::kSeriesKeys.NeedAt(c, 1);
  if (series == nullptr || (!series->links().empty() && !ts::HoldsEveryShard(c))) return;
  c.reply.Map(debug ? 16 : 14);
  ts::ReplyInfoFields(c, c.KeyAt(1), *series);
  if (!debug) return;
  c.reply.Simple("keySelfName");
  c.reply.Bulk(c.word(1));
  c.reply.Simple("Chunks");
  ts::ReplyChunks(c.reply, *series);
}

}  // namespace norn::handlers
