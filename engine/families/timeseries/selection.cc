#include "engine/families/timeseries/selection.h"

#include <algorithm>
#include <utility>

#include "engine/command/command_budget.h"
#include "engine/families/timeseries/series_keys.h"
#include "engine/families/timeseries/series_replies.h"

namespace norn::timeseries {
namespace {

struct MatchingSeries {
  Key key;  // a view of its entry
  const Series* series;
};

// Changes nothing, so the index holds still.
std::vector<MatchingSeries> FindMatching(CommandContext& c, const LabelFilter& filter,
                                         absl::FunctionRef<bool(const Key&)> wanted) {
  std::vector<MatchingSeries> matches;
  for (const Keyspace* shard : c.keys.shards()) {
    const Db* const db = shard->FindDb(c.session.db);
    if (db == nullptr) continue;
    filter.Search(db->label_index(), [&](std::string_view name, const Labelled& value) {
      const Key key = c.keys.MakeKey(name);
      const EntryRef found = db->FindAny(key);
      const Series* const series = kSeriesKeys.Find(found);
      const bool lives = series == &value && !found->ExpiredAt(c.moment.expired_up_to_ms());
      if (lives && wanted(key)) matches.push_back({{found->key(), key.hash, key.slot}, series});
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

}  // namespace

absl::StatusOr<Selection> SelectHere(CommandContext& c, const SeriesQuery& query,
                                     absl::FunctionRef<bool(const Key&)> wanted) {
  Selection selection;
  size_t fills_left = kFilledValuesMax;
  size_t rows_left = query.total_rows_max;
  CommandBudget budget(c);
  RangeQuery range = query.range;
  range.budget = &budget;
  for (const MatchingSeries& match : FindMatching(c, query.filter, wanted)) {
    if (!match.key.bytes.starts_with(query.key_prefix)) continue;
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
