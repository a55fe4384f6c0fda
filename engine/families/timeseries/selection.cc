#include "engine/families/timeseries/selection.h"

#include <algorithm>
#include <utility>

#include "engine/command/command_budget.h"
#include "engine/families/timeseries/series_keys.h"
#include "engine/families/timeseries/series_list.h"
#include "engine/families/timeseries/series_replies.h"

namespace norn::timeseries {
namespace {

struct MatchingSeries {
  Key key;  // a view of its entry
  const Series* series;
};

// Takes the memory of a match and of its entry in the selection. Both vectors double as they grow.
bool TakeForMatch(CommandContext& c, const Key& key, const Series& series) {
  return c.memory.Take(2 * (sizeof(MatchingSeries) + sizeof(SelectedSeries)) + key.bytes.size() +
                       series.labels().bytes());
}

// Changes nothing, so the index holds still. Ends early, with some of them, once `enough` holds for a match or c.memory has refused.
std::vector<MatchingSeries> FindMatching(CommandContext& c, const SeriesQuery& query,
                                         absl::FunctionRef<bool(const Key&)> wanted,
                                         absl::FunctionRef<bool(const MatchingSeries&)> enough) {
  std::vector<MatchingSeries> matches;
  bool ended = false;
  // `indexed`: what the index has under that key, or null.
  const auto add = [&](const Db* db, const Key& key, const Labelled* indexed) {
    if (ended || db == nullptr || !key.bytes.starts_with(query.key_prefix)) return;
    const EntryRef found = db->FindAny(key);
    const Series* const series = kSeriesKeys.Find(found);
    if (series == nullptr || (indexed != nullptr && series != indexed)) return;
    if (found->ExpiredAt(c.moment.expired_up_to_ms()) || !wanted(key)) return;
    ended = !TakeForMatch(c, key, *series);
    if (ended) return;
    matches.push_back({{found->key(), key.hash, key.slot}, series});
    ended = enough(matches.back());
  };
  for (const std::string_view name : query.keys) {
    const Key key = c.keys.MakeKey(name);
    add(c.keys.ShardFor(key).FindDb(c.session.db), key, nullptr);
  }
  for (const Keyspace* shard : c.keys.shards()) {
    const Db* const db = shard->FindDb(c.session.db);
    if (ended || db == nullptr || !query.keys.empty()) continue;
    query.filter.Search(db->label_index(), [&](std::string_view name, const Labelled& value) {
      add(db, c.keys.MakeKey(name), &value);
    });
  }
  std::sort(matches.begin(), matches.end(),
            [](const auto& a, const auto& b) { return a.key.bytes < b.key.bytes; });
  const auto same = [](const auto& a, const auto& b) { return a.series == b.series; };
  matches.erase(std::unique(matches.begin(), matches.end(), same), matches.end());
  return matches;
}

LabelSet LabelsFor(const SeriesQuery& query, const LabelSet& all) {
  if (query.with_labels || query.shape == SeriesQuery::Shape::kLabelNames) return all;
  LabelSet labels;
  for (const std::string_view name : query.selected_labels) labels.Add({name, all.ValueOf(name)});
  const std::string_view needed = query.grouping ? query.grouping->label : query.label;
  if (!needed.empty()) labels.Add({needed, all.ValueOf(needed)});
  return labels;
}

size_t CountInRange(const Series& series, const RangeQuery& range) {
  const int64_t from_ms = std::max(range.from_ms, series.floor_ms());
  if (from_ms > range.to_ms || series.last_ms() < from_ms) return 0;
  const size_t later =
      series.last_ms() <= range.to_ms ? 0 : series.samples().CountFrom(range.to_ms + 1);
  return series.samples().CountFrom(from_ms) - later;
}

// The table of each series has one value: the number of its samples. Leaves out those that have none.
absl::StatusOr<Selection> CountSamples(CommandContext& c, const SeriesQuery& query,
                                       absl::FunctionRef<bool(const Key&)> wanted) {
  size_t bytes = 0;
  const auto matches = FindMatching(c, query, wanted, [&](const MatchingSeries& match) {
    if (CountInRange(*match.series, query.range) == 0) return false;
    bytes += ListedBytes(match.key.bytes, match.series->labels());
    return bytes > query.listed_bytes_max;
  });
  if (c.memory.refused()) return absl::ResourceExhaustedError(c.memory.error());
  if (bytes > query.listed_bytes_max) return absl::InvalidArgumentError(std::string(kListTooLong));
  Selection selection;
  for (const MatchingSeries& match : matches) {
    const size_t count = CountInRange(*match.series, query.range);
    if (count == 0) continue;
    selection.push_back({std::string(match.key.bytes),
                         match.series->labels(),
                         {.times = {0}, .values = {static_cast<double>(count)}}});
  }
  return selection;
}

}  // namespace

absl::StatusOr<Selection> SelectHere(CommandContext& c, const SeriesQuery& query,
                                     absl::FunctionRef<bool(const Key&)> wanted) {
  if (query.shape == SeriesQuery::Shape::kCount) return CountSamples(c, query, wanted);
  const auto never = [](const MatchingSeries&) { return false; };
  Selection selection;
  size_t fills_left = kFilledValuesMax;
  size_t rows_left = query.total_rows_max;
  CommandBudget budget(c);
  RangeQuery range = query.range;
  range.budget = &budget;
  const std::vector<MatchingSeries> matches = FindMatching(c, query, wanted, never);
  if (c.memory.refused()) return absl::ResourceExhaustedError(c.memory.error());
  selection.reserve(matches.size());
  for (const MatchingSeries& match : matches) {
    const Series& series = *match.series;
    SelectedSeries selected{std::string(match.key.bytes), LabelsFor(query, series.labels())};
    if (query.shape == SeriesQuery::Shape::kLastSample) {
      selected.table = LastSampleOf(SamplesOf(c, match.key, series, query.latest));
    } else if (query.shape == SeriesQuery::Shape::kRange) {
      range.rows_max = std::min(query.range.rows_max, rows_left + 1);
      auto table = RunQuery(SamplesOf(c, match.key, series, query.latest), range, &fills_left);
      if (!budget.error().empty()) return absl::ResourceExhaustedError(budget.error());
      if (!table) return absl::InvalidArgumentError(std::string(kTooManyEmptyBuckets));
      if (table->rows() > rows_left) {
        return absl::InvalidArgumentError("more than " + std::to_string(query.total_rows_max) +
                                          " samples match");
      }
      rows_left -= table->rows();
      if (table->rows() == 0 && query.excludes_empty) continue;
      selected.table = *std::move(table);
    }
    selection.push_back(std::move(selected));
  }
  return selection;
}

}  // namespace norn::timeseries
