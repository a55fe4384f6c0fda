#include "net/status/tool/status_page.h"

#include <fmt/format.h>
#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <span>
#include <utility>
#include <vector>
#include "net/status/tool/key_usage.h"
#include "net/status/tool/standbys.h"
#include "net/status/tool/status_text.h"
#include "net/wire/json_text.h"

namespace norn::net::status {
namespace {

// With more shards, a node is a small tile without its name.
constexpr size_t kNamedShardsMax = 6;
constexpr size_t kTilesInRow = 34;
constexpr size_t kPageEventsMax = 12;
constexpr size_t kLabelledBarsMax = 12;

constexpr std::string_view kPageStyle = R"(
:root{color-scheme:light dark;--ok:#17734a;--warn:#8f5500;--bad:#bd2a2a;--note:#666;--on:#fff;--line:#8884;--soft:#8881;--plot:#3572c6}
@media(prefers-color-scheme:dark){:root{--ok:#5fd394;--warn:#f0b34f;--bad:#ff8f87;--note:#aaa;--on:#121212;--plot:#7fb0f5}}
body{font:14px/1.45 system-ui,sans-serif;margin:0}main{max-width:1180px;margin:auto;padding:16px min(24px,3vw);overflow-wrap:anywhere}
body.stale:before{content:'Out of date: norn-server --status does not answer.';position:fixed;z-index:1;inset:auto 0 0;padding:6px 24px;background:var(--warn);color:var(--on)}
body.stale main{filter:grayscale(1);padding-bottom:64px}
h1{font-size:20px;font-weight:500;margin:4px 0}h1 b{background:var(--c);color:var(--on);padding:2px 10px;border-radius:4px;text-transform:uppercase}
h2{font-size:15px;margin:22px 0 6px}p{margin:4px 0}small,th,time,figcaption{opacity:.75;font-weight:400}
.ok{--c:var(--ok)}.warn{--c:var(--warn)}.bad{--c:var(--bad)}.note{--c:var(--note)}
.problem{border-left:4px solid var(--c);background:var(--soft);padding:4px 12px;margin:6px 0}pre{white-space:pre-wrap;margin:6px 0;font-size:12px}
.wide{overflow-x:auto}table{border-collapse:collapse;white-space:nowrap}th,td{text-align:left;padding:2px 14px 2px 0}
#nodes{width:100%}#nodes tr.first{border-top:1px solid var(--line)}tr.bad,tr.warn,th.bad{color:var(--c);font-weight:600;opacity:1}
.tile{display:block;border:2px solid var(--c);border-radius:4px;padding:2px 8px;margin:2px 0}.primary{background:var(--c);color:var(--on)}
.small{margin-bottom:8px;font-size:11px}.small td,.small th{padding:0 4px 0 0;text-align:center}.small .tile{padding:0;width:22px}
svg{display:block;width:100%;background:var(--soft)}rect{fill:var(--c,var(--plot))}rect.odd{opacity:.7}rect.unknown{fill:var(--line)}
polyline{fill:none;stroke:var(--plot);stroke-width:2;stroke-linecap:round;vector-effect:non-scaling-stroke}
.columns{display:grid;grid-template-columns:repeat(auto-fit,minmax(240px,1fr));gap:0 24px}ol{margin:4px 0;padding-left:24px}li b{color:var(--bad)}
figure{margin:0 0 8px;display:grid;grid-template-columns:auto 1fr;gap:0 6px}figcaption{grid-column:1/3}figure svg{border:solid #888;border-width:0 0 1px 1px}
.x,.y{display:flex;justify-content:space-between;font-size:11px;opacity:.75;white-space:nowrap}.y{flex-direction:column;text-align:right;line-height:1}
figure .x{grid-column:2}.x.bars{justify-content:space-around}.key{color:var(--c)}
.usage{display:flex;flex-wrap:wrap;justify-content:space-between;align-items:baseline;gap:0 12px;margin:0 0 8px}rect.cap{opacity:.3}
)";

std::string_view ColorOf(const ClusterStatus& status, size_t node) {
  const LayoutNode& listed = status.layout.nodes[node];
  if (!listed.up) return "bad";
  const bool is_well = !status.nodes[node].is_rival && !status.nodes[node].report.is_lagging &&
                       status.nodes[node].state != NodeState::kDisagrees && !listed.link_broken &&
                       !listed.loading && !listed.disk_stalled;
  return is_well ? "ok" : "warn";
}

std::string ProblemsHtml(const ClusterStatus& status) {
  std::string html;
  for (const Problem& problem : status.problems) {
    html += fmt::format("<div class='problem {}'><p>{}</p><ol>",
                        std::array{"bad", "warn", "note"}.at(static_cast<size_t>(problem.severity)),
                        HtmlText(problem.text));
    for (const Step& step : problem.steps) {
      html += "<li>" + HtmlText(step.text);
      if (!step.risk.empty()) html += " <b>That can lose</b> " + HtmlText(step.risk) + ".";
      for (const std::string& command : step.commands)
        html += "<pre>" + HtmlText(command) + "</pre>";
    }
    html += "</ol></div>\n";
  }
  return html;
}

std::string SectionHtml(std::string_view id, std::string_view title,
                        const std::vector<std::string>& lines) {
  if (lines.empty()) return {};
  std::string html = fmt::format("<div id={}><h2>{}</h2>", id, title);
  for (const std::string& line : lines) html += "<p>" + HtmlText(line) + "</p>\n";
  return html + "</div>";
}

std::string TileHtml(const ClusterStatus& status, const NodeRow& row, bool small) {
  const NodeStatus& node = status.nodes[row.node];
  const std::string name = HtmlText(node.name);
  std::string label = fmt::format("{}<br>{}, {}", name, row.role, NameOf(node.state));
  if (small)
    label = status.layout.nodes[row.node].up ? std::string(row.role.substr(0, 1)) : "&times;";
  return fmt::format(R"(<span class="tile {} {}" title="{}: {}, {}">{}</span>)",
                     ColorOf(status, row.node), row.role, name, row.role, NameOf(node.state),
                     label);
}

// A row for each zone and a column for each shard. The nodes of no shard are in a last column.
std::string ZonesHtml(const ClusterStatus& status, std::span<const NodeRow> rows) {
  const size_t shards = status.shards.size();
  const bool small = shards > kNamedShardsMax;
  std::map<std::string, std::map<size_t, std::string>> cells;
  size_t columns = 0;
  for (const NodeRow& row : rows) {
    const size_t column = row.shard.value_or(shards);
    cells[status.layout.nodes[row.node].line.availability_zone][column] +=
        TileHtml(status, row, small);
    columns = std::max(columns, column + 1);
  }
  std::string html = "<h2>Zones and shards</h2><div class=wide>";
  for (size_t first = 0; first < columns; first += kTilesInRow) {
    const size_t end = std::min(first + kTilesInRow, columns);
    html += small ? "<table class=small><tr><th>shard" : "<table><tr><th>";
    for (size_t i = first; i < end; ++i) {
      html += i == shards ? "<th>other"
                          : fmt::format("<th class={}>{}{}", status.serves[i] ? "ok" : "bad",
                                        small ? "" : "shard ", i + 1);
    }
    for (auto& [zone, tiles] : cells) {
      html += "\n<tr><th>" + (zone.empty() ? "no zone" : HtmlText(zone));
      for (size_t i = first; i < end; ++i) html += "<td>" + tiles[i];
    }
    html += "</table>\n";
  }
  return html + (small ? "</div><small>p: primary, r: replica, &times;: away. Point at a node for "
                         "its address.</small>"
                       : "</div>");
}

std::string SlotsHtml(const ClusterStatus& status) {
  if (!status.layout.is_cluster) return {};
  std::string html = fmt::format(
      "<h2>Slots</h2><svg id=slots height=22 viewBox='0 0 {} 1' preserveAspectRatio=none>",
      kSlotCount);
  for (size_t i = 0; i < status.shards.size(); ++i) {
    for (const SlotRange range :
         status.layout.nodes[status.shards[i].primary()].line.slots.Ranges()) {
      html += fmt::format(
          "<rect class='{}{}' x={} width={} height=1><title>{}-{}: shard {}</title></rect>",
          status.serves[i] ? "ok" : "bad", i % 2 == 1 ? " odd" : "", range.first.value,
          range.last.value - range.first.value + 1, range.first.value, range.last.value, i + 1);
    }
  }
  return html +
         "</svg><div class=x><span>0</span><span>8192</span><span>16383</span></div><small>"
         "<span class='key ok'>&#9632;</span> served, in a shade for each shard &nbsp; "
         "<span class='key bad'>&#9632;</span> takes no writes &nbsp; &#9633; no owner</small>\n";
}

// The vertical axis of a plot. It reaches at least `top_min`, so that a small value looks small.
struct Scale {
  int64_t top_min;
  std::string (*label)(int64_t);
};
constexpr Scale kLoadScale = {100, [](int64_t ops) { return fmt::format("{} ops/s", ops); }};
constexpr Scale kLagScale = {1 << 20, BytesText};

// A figure is nullopt where a node has not reported it.
using Figures = std::vector<std::optional<int64_t>>;

// Draws a bar for each shard or, with `span_s`, a line over that time. Figures that are not known are shaded.
std::string PlotHtml(std::string_view title, const Scale& scale, const Figures& values,
                     std::optional<int64_t> span_s = {}) {
  if (values.empty()) return {};
  int64_t top = scale.top_min;
  while (top < std::ranges::max(values) && top < INT64_MAX / 2) top *= 2;
  std::string marks;
  std::string points;
  std::string ticks;
  for (size_t i = 0; i < values.size(); ++i) {
    const std::optional<int64_t> value = values[i];
    const double y = 99 - 98 * static_cast<double>(value.value_or(0)) / static_cast<double>(top);
    if (!value) {
      marks += fmt::format(
          "<rect class=unknown x={} width=1 height=100><title>not known</title></rect>", i);
    } else if (span_s) {
      points += fmt::format("{}.5,{:.1f} ", i, y);
    } else {
      marks += fmt::format(
          "<rect x={}.1 y={:.1f} width=0.8 height=100><title>shard {}: {}</title></rect>", i, y,
          i + 1, scale.label(*value));
    }
    if (!points.empty() && (!value || i + 1 == values.size()))
      marks += "<polyline points='" + std::exchange(points, "") + "'/>";
    if (values.size() <= kLabelledBarsMax || i == 0 || i + 1 == values.size())
      ticks += fmt::format("<span>{}</span>", i + 1);
  }
  if (span_s) ticks = fmt::format("<span>{} s ago</span><span>now</span>", *span_s);
  return fmt::format(
      "<figure><figcaption>{}{}</figcaption><div "
      "class=y><span>{}</span><span>{}</span><span>0</span>"
      "</div><svg height=72 viewBox='0 0 {} 100' preserveAspectRatio=none>{}</svg>"
      "<div class='x{}'>{}</div></figure>\n",
      title, std::ranges::min(values) ? "" : " (grey: not known)", scale.label(top),
      scale.label(top / 2), values.size(), marks,
      span_s || values.size() > kLabelledBarsMax ? "" : " bars", ticks);
}

struct ShardFigures {
  Figures load;
  Figures lag;  // the greatest of the replicas
};

// Only primaries count for the load, because a replica's figure includes the writes that it applies.
ShardFigures FiguresByShard(const ClusterStatus& status, std::span<const NodeRow> rows) {
  ShardFigures figures{Figures(status.shards.size()), Figures(status.shards.size(), 0)};
  for (const NodeRow& row : rows) {
    if (!row.shard) continue;
    std::optional<int64_t>& lag = figures.lag[*row.shard];
    if (row.node == status.shards[*row.shard].primary()) {
      figures.load[*row.shard] = row.ops_per_second;
    } else {
      lag = lag && row.lag_bytes ? std::max(lag, row.lag_bytes) : std::nullopt;
    }
  }
  return figures;
}

std::string PlotsHtml(const ClusterStatus& status, std::span<const NodeRow> rows,
                      const Timeline* timeline) {
  const ShardFigures shards = FiguresByShard(status, rows);
  const std::string html = "<h2>Load and lag</h2><div class=columns>" +
                           PlotHtml("Load by shard, on its primary", kLoadScale, shards.load) +
                           PlotHtml("Lag by shard, in bytes", kLagScale, shards.lag);
  if (timeline == nullptr || timeline->samples.empty()) return html + "</div>";
  Figures load;
  Figures lag;
  for (const Timeline::Sample& sample : timeline->samples) {
    load.push_back(sample.ops_per_second);
    lag.push_back(sample.lag_bytes);
  }
  const int64_t span_s = (status.unix_ms - timeline->samples.front().unix_ms) / 1000;
  return html + PlotHtml("Load of all primaries", kLoadScale, load, span_s) +
         PlotHtml("Greatest lag, in bytes", kLagScale, lag, span_s) + "</div>";
}

std::string EventsHtml(const ClusterStatus& status, const Timeline* timeline) {
  std::vector<std::pair<int64_t, std::string>> events;
  if (timeline != nullptr) events.assign(timeline->events.begin(), timeline->events.end());
  for (const Failover& failover : status.failovers)
    events.emplace_back(failover.unix_ms, FailoverLine(status, failover));
  std::ranges::sort(events, std::greater<>());
  events.resize(std::min(events.size(), kPageEventsMax));
  std::string html = "<div id=events><h2>Recent events</h2>";
  for (const auto& [unix_ms, text] : events)
    html += fmt::format("<p><time>{}</time> {}</p>\n", ClockText(unix_ms), HtmlText(text));
  return html + (events.empty()
                     ? "<p>None that the tool has seen, or that a node remembers.</p></div>"
                     : "</div>");
}

std::string NodesHtml(const ClusterStatus& status, std::span<const NodeRow> rows) {
  const TextTable table = NodeTable(status, rows);
  std::string html = "<h2>Nodes</h2><div class=wide><table id=nodes><tr>";
  for (const std::string& title : table[0]) html += "<th>" + title;
  for (size_t i = 0; i < rows.size(); ++i) {
    html += fmt::format("\n<tr class='{}{}'>", ColorOf(status, rows[i].node),
                        rows[i].role == "replica" ? "" : " first");
    for (const std::string& cell : table[i + 1]) html += "<td>" + HtmlText(cell);
  }
  return html + "</table></div>";
}

}  // namespace

void Timeline::Add(const ClusterStatus& status) {
  Sample sample{.unix_ms = status.unix_ms};
  std::map<std::string, std::string_view> now = {{"The verdict", NameOf(status.verdict)}};
  for (const NodeStatus& node : status.nodes) now[node.name] = NameOf(node.state);
  const ShardFigures shards = FiguresByShard(status, NodeRows(status));
  if (!shards.load.empty() && std::ranges::min(shards.load)) {
    sample.ops_per_second = std::ranges::fold_left(
        shards.load, int64_t{0},
        [](int64_t sum, std::optional<int64_t> load) { return sum + load.value_or(0); });
  }
  if (!shards.lag.empty() && std::ranges::min(shards.lag))
    sample.lag_bytes = std::ranges::max(shards.lag);
  for (const auto& [subject, state] : now) {
    const auto before = states.find(subject);
    if (before != states.end() && before->second != state)
      events.emplace_back(status.unix_ms,
                          fmt::format("{}: {}, was {}", subject, state, before->second));
  }
  states = std::move(now);
  samples.push_back(sample);
  if (samples.size() > kKeptMax) samples.pop_front();
  while (events.size() > kKeptMax) events.pop_front();
}

std::string StatusPage(const ClusterStatus& status, const Timeline* timeline) {
  std::string html = fmt::format(
      "<!doctype html><html lang=en><meta charset=utf-8>"
      "<meta name=viewport content='width=device-width'><link rel=icon href='data:,'>"
      "<title>{0}: {1}</title><style>{2}</style><body><main>"
      "<h1 id=verdict class={3}><b>{0}</b> {4}</h1><small>{1}, {5}</small>\n",
      NameOf(status.verdict), HtmlText(status.target), kPageStyle,
      std::array{"ok", "warn", "bad", "bad"}.at(static_cast<size_t>(status.verdict)),
      HtmlText(Summary(status)), ClockText(status.unix_ms));
  if (status.verdict == Verdict::kUnreachable) {
    html += EventsHtml(status, timeline);
  } else {
    const std::vector<NodeRow> rows = NodeRows(status);
    // An empty part keeps its section, so that kRefreshScript finds each part at the same place.
    for (const std::string& part :
         {ProblemsHtml(status),
          SectionHtml("exposure", "What a failure can lose", ExposureLines(status)),
          ZonesHtml(status, rows), SlotsHtml(status), PlotsHtml(status, rows, timeline),
          KeyUsageHtml(status),
          "<div class=columns>" +
              SectionHtml("survival", "What it would survive", SurvivalLines(status)) +
              EventsHtml(status, timeline) + "</div>",
          NodesHtml(status, rows), SectionHtml("standbys", "Standbys", StandbyLines(status)),
          SectionHtml("tiers", "Values on SSD", TierLines(status))})
      html += "<section>" + part + "</section>";
  }
  html += "</main>";
  if (timeline != nullptr) html += fmt::format("<script src='{}'></script>", kRefreshPath);
  return html + "</html>\n";
}

}  // namespace norn::net::status
