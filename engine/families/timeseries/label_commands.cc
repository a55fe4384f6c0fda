// The commands that find series by their labels. Series that the user may not read are left out.

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/acl/user.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/node_control.h"
#include "engine/families/timeseries/selection.h"
#include "engine/families/timeseries/series_handlers.h"
#include "engine/families/timeseries/series_keys.h"
#include "engine/families/timeseries/series_list.h"
#include "engine/families/timeseries/series_replies.h"

namespace norn::timeseries {
namespace {

// Decides as if the key were one more argument of the command.
class ReadPermission {
 public:
  explicit ReadPermission(const CommandContext& c) : c_(c), args_(c.words.begin(), c.words.end()) {
    args_.emplace_back();
  }

  bool Allows(std::string_view key) {
    if (c_.session.unrestricted || c_.session.user == nullptr) return true;
    if (NORN_PLANTED("series-for-all")) return true;
    args_.back() = key;
    const acl::KeyUse use{.word = args_.size() - 1, .reads = true};
    const acl::DatabaseUse database{.database = c_.session.db.value};
    return c_.session.user
        ->Check({.command = c_.spec->id,
                 .words = args_,
                 .keys = {&use, 1},
                 .channels = {},
                 .databases = {&database, 1}})
        .allowed();
  }

 private:
  const CommandContext& c_;
  std::vector<std::string_view> args_;
};

// Parses and selects, and calls `reply` unless it has replied an error.
void Select(CommandContext& c, absl::FunctionRef<void(const SeriesQuery&, Selection&)> reply) {
  const absl::StatusOr<SeriesQuery> query = ParseLabelQuery(c.spec->name, c.words.subspan(1));
  if (!query.ok()) return ReplySeriesError(c, query.status());
  c.node.WarnOnce(query->inexact);
  const bool in_cluster = c.keys.map().slots;
  if (in_cluster && c.next == nullptr) {
    return c.reply.Error(
        "ERR Can not run multi sharded command inside a multi exec, lua, or when blocking is not "
        "allowed");
  }
  ReadPermission permission(c);
  absl::StatusOr<Selection> selection =
      in_cluster
          ? SelectInCluster(c, *query)
          : SelectHere(c, *query, [&](const Key& key) { return permission.Allows(key.bytes); });
  if (absl::IsUnavailable(selection.status())) {
    return c.reply.Error(std::string("CLUSTERDOWN ").append(MessageOf(selection.status())));
  }
  if (!selection.ok()) return ReplySeriesError(c, selection.status());
  if (in_cluster) {
    std::erase_if(*selection,
                  [&](const SelectedSeries& series) { return !permission.Allows(series.key); });
  }
  reply(*query, *selection);
}

// Replies {name: [texts]}, which only RESP3 has.
void ReplyAnnotation(ReplyWriter& reply, std::string_view name,
                     std::span<const std::string> texts) {
  reply.Map(1);
  reply.Bulk(name);
  reply.Array(texts.size());
  for (const std::string& text : texts) reply.Bulk(text);
}

void ReplyEachSeries(ReplyWriter& reply, const SeriesQuery& query, const Selection& selection) {
  const bool annotated = reply.resp() == Resp::k3;
  std::vector<std::string> aggregators;
  for (const Aggregator aggregator : query.range.aggregators)
    aggregators.push_back(aggregator.Name());
  BeginEntries(reply, selection.size());
  for (const SelectedSeries& series : selection) {
    BeginEntry(reply, series.key, annotated ? 3 : 2);
    ReplyLabels(reply, series.labels);
    if (annotated) ReplyAnnotation(reply, "aggregators", aggregators);
    ReplyRows(reply, series.table);
  }
}

struct SeriesGroup {
  std::vector<std::string> keys;
  std::vector<SampleTable> tables;
};

LabelSet LabelsOfGroup(const SeriesQuery& query, std::string_view value, const SeriesGroup& group,
                       Resp resp) {
  LabelSet all;
  all.Add({query.grouping->label, value});
  if (resp == Resp::k2) {
    std::string sources;
    for (const std::string& key : group.keys)
      sources.append(sources.empty() ? "" : ",").append(key);
    all.Add({"__reducer__", query.grouping->reducer.Name()});
    all.Add({"__source__", sources});
  }
  if (query.with_labels) return all;
  LabelSet selected;
  for (const std::string_view name : query.selected_labels) selected.Add({name, all.ValueOf(name)});
  return selected;
}

void ReplyGroups(ReplyWriter& reply, const SeriesQuery& query, Selection& selection) {
  const SeriesQuery::Grouping& grouping = *query.grouping;
  std::map<std::string_view, SeriesGroup> groups;
  for (SelectedSeries& series : selection) {
    const std::string_view value = series.labels.ValueOf(grouping.label);
    if (value.empty()) continue;
    groups[value].keys.push_back(std::move(series.key));
    groups[value].tables.push_back(std::move(series.table));
  }
  const bool annotated = reply.resp() == Resp::k3;
  const std::string reducer = grouping.reducer.Name();
  BeginEntries(reply, groups.size());
  for (const auto& [value, group] : groups) {
    BeginEntry(reply, std::string(grouping.label).append("=").append(value), annotated ? 4 : 2);
    ReplyLabels(reply, LabelsOfGroup(query, value, group, reply.resp()));
    if (annotated) {
      ReplyAnnotation(reply, "reducers", {&reducer, 1});
      ReplyAnnotation(reply, "sources", group.keys);
    }
    ReplyRows(reply, ReduceByTime(group.tables, grouping.reducer, query.range));
  }
}

void ReplySeriesList(ReplyWriter& reply, const Selection& selection) {
  VarintEncoder list;
  for (const SelectedSeries& series : selection) {
    const double samples = series.table.values.empty() ? 0 : series.table.values[0];
    AppendListed(series.key, static_cast<uint64_t>(samples), series.labels, list);
  }
  reply.Bulk(list.Take());
}

}  // namespace
}  // namespace norn::timeseries

namespace norn::handlers {

namespace ts = timeseries;

void TsMRange(CommandContext& c) {
  ts::Select(c, [&](const ts::SeriesQuery& query, ts::Selection& selection) {
    if (query.grouping) return ts::ReplyGroups(c.reply, query, selection);
    ts::ReplyEachSeries(c.reply, query, selection);
  });
}

void TsMGet(CommandContext& c) {
  ts::Select(c, [&](const ts::SeriesQuery&, const ts::Selection& selection) {
    ts::BeginEntries(c.reply, selection.size());
    for (const ts::SelectedSeries& series : selection) {
      ts::BeginEntry(c.reply, series.key, 2);
      ts::ReplyLabels(c.reply, series.labels);
      ts::ReplyLastSample(c.reply, series.table);
    }
  });
}

void TsQueryIndex(CommandContext& c) {
  ts::Select(c, [&](const ts::SeriesQuery&, const ts::Selection& selection) {
    c.reply.Set(selection.size());
    for (const ts::SelectedSeries& series : selection) c.reply.Bulk(series.key);
  });
}

void TsQueryLabels(CommandContext& c) {
  ts::Select(c, [&](const ts::SeriesQuery& query, const ts::Selection& selection) {
    const bool names = query.shape == ts::SeriesQuery::Shape::kLabelNames;
    std::set<std::string_view> texts;
    for (const ts::SelectedSeries& series : selection) {
      for (const Label label : series.labels) texts.insert(names ? label.name : label.value);
    }
    texts.erase("");
    c.reply.Set(texts.size());
    for (const std::string_view text : texts) c.reply.Bulk(text);
  });
}

// TS._FETCH from to [PREFIX prefix] [LIMIT samples] [LIST bytes | KEYS count key...] args...: TS.MRANGE for Prometheus. Replies
// [[key, labels, samples as bytes]...], so that values keep every bit. A reader that streams asks for the LIST (series_list.h), and then
// for a few KEYS at a time.
void TsFetch(CommandContext& c) {
  ts::Select(c, [&](const ts::SeriesQuery& query, const ts::Selection& selection) {
    if (query.shape == ts::SeriesQuery::Shape::kCount)
      return ts::ReplySeriesList(c.reply, selection);
    c.reply.Array(selection.size());
    std::vector<ts::Sample> samples;
    for (const ts::SelectedSeries& series : selection) {
      samples.clear();
      for (size_t row = 0; row < series.table.rows(); ++row) {
        samples.push_back({series.table.times[row], series.table.Row(row)[0]});
      }
      c.reply.Array(3);
      c.reply.Bulk(series.key);
      ts::ReplyLabels(c.reply, series.labels);
      c.reply.Bulk(samples.empty() ? "" : ts::BytesOfSamples(samples));
    }
  });
}

}  // namespace norn::handlers
