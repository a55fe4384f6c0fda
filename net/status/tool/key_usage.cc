#include "net/status/tool/key_usage.h"

#include <fmt/format.h>
#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>
#include "engine/elastic/round.h"
#include "engine/families/server/info.h"
#include "engine/metrics/nameable_prefixes.h"
#include "net/peer/key_report_replies.h"
#include "net/wire/json_text.h"

namespace norn::net::status {
namespace {

double PercentOf(uint64_t part, uint64_t whole) {
  return whole == 0 ? 0 : 100 * static_cast<double>(part) / static_cast<double>(whole);
}

std::string ShareText(uint64_t part, uint64_t whole) {
  return fmt::format("{:.0f}%", PercentOf(part, whole));
}

struct UsageBar {
  std::string_view name;
  std::string figures;
  double percent = 0;      // of the width
  double cap_percent = 0;  // of the width; the cap is drawn in a faint shade
  bool is_full = false;
};

std::string UsageBarHtml(const UsageBar& bar) {
  return fmt::format(
      "<div class='usage{}'><b>{}</b><small>{}</small><svg height=10 viewBox='0 0 100 1' "
      "preserveAspectRatio=none><rect class=cap width={:.1f} height=1 />"
      "<rect width={:.1f} height=1 /></svg></div>\n",
      bar.is_full ? " warn" : "", HtmlText(bar.name), bar.figures, bar.cap_percent, bar.percent);
}

std::string GroupFiguresText(const GroupReport& row) {
  std::string text = HumanBytes(row.sums.bytes);
  if (row.group.cap_bytes != 0) text += " of " + HumanBytes(row.group.cap_bytes);
  text += fmt::format(", {}, {}", ::norn::elastic::Counted(row.sums.keys, "key"),
                      config::GroupPolicyName(row.group.policy));
  const GroupCounters& counters = row.counters;
  if (const uint64_t reads = counters.hits + counters.misses; reads != 0)
    text += fmt::format(", {} hits", ShareText(counters.hits, reads));
  if (counters.evicted_keys != 0) text += fmt::format(", {} evicted", counters.evicted_keys);
  if (counters.rejected_writes != 0) text += fmt::format(", {} refused", counters.rejected_writes);
  return row.full != 0 ? text + ", full" : text;
}

std::string GroupBarsHtml(const std::vector<GroupReport>& groups) {
  if (groups.empty()) return {};
  uint64_t top_bytes = 0;
  for (const GroupReport& row : groups)
    top_bytes = std::max({top_bytes, row.sums.bytes, row.group.cap_bytes});
  std::string html = "<div id=key-groups><h2>Key groups</h2>";
  for (const GroupReport& row : groups) {
    html += UsageBarHtml({.name = row.group.name,
                          .figures = GroupFiguresText(row),
                          .percent = PercentOf(row.sums.bytes, top_bytes),
                          .cap_percent = PercentOf(row.group.cap_bytes, top_bytes),
                          .is_full = row.full != 0});
  }
  return html + "<small>The faint part of a bar is the room below the cap.</small></div>";
}

std::string PrefixBarsHtml(const PrefixReport& report) {
  if (report.rows.empty()) return {};
  std::string html = "<div id=prefixes><h2>Largest prefixes</h2>";
  for (const PrefixRow& row : report.rows) {
    html += UsageBarHtml(
        {.name = row.prefix,
         .figures = fmt::format("{}, {} of the data, {} in db {}", HumanBytes(row.sums.bytes),
                                ShareText(row.sums.bytes, report.total.bytes),
                                ::norn::elastic::Counted(row.sums.keys, "key"), row.db.value),
         .percent = PercentOf(row.sums.bytes, report.total.bytes)});
  }
  return html + "</div>";
}

}  // namespace

// A sum that lacks a primary would pass for the whole, so it is left out.
void SumKeyUsage(ClusterStatus& status) {
  if (status.shards.empty()) return;
  std::vector<GroupReport> groups;
  std::vector<PrefixReport> prefixes;
  bool has_all_groups = true;
  for (const LayoutShard& shard : status.shards) {
    const NodeReport& report = status.nodes[shard.primary()].report;
    has_all_groups &= report.key_groups.has_value();
    if (report.key_groups) AddGroupReports(*report.key_groups, groups);
    if (report.prefixes) prefixes.push_back(*report.prefixes);
    status.prefixes_are_late |= report.prefixes_are_late;
  }
  if (has_all_groups) status.key_groups = std::move(groups);
  if (prefixes.size() < status.shards.size()) return;
  status.prefixes = SumPrefixReports(prefixes);
  status.prefixes->rows = NameablePrefixes(*status.prefixes);
}

TextTable KeyGroupTable(const ClusterStatus& status) {
  if (!status.key_groups || status.key_groups->empty()) return {};
  TextTable table = {
      {"group", "policy", "keys", "memory", "cap", "hits", "misses", "evicted", "refused"}};
  for (const GroupReport& row : *status.key_groups) {
    table.push_back({row.group.name, std::string(config::GroupPolicyName(row.group.policy)),
                     std::to_string(row.sums.keys), HumanBytes(row.sums.bytes),
                     row.group.cap_bytes == 0 ? "none" : HumanBytes(row.group.cap_bytes),
                     std::to_string(row.counters.hits), std::to_string(row.counters.misses),
                     std::to_string(row.counters.evicted_keys),
                     std::to_string(row.counters.rejected_writes)});
  }
  return table;
}

TextTable KeyPrefixTable(const ClusterStatus& status) {
  if (!status.prefixes || status.prefixes->rows.empty()) return {};
  TextTable table = {{"prefix", "db", "keys", "with TTL", "memory", "share"}};
  for (const PrefixRow& row : status.prefixes->rows) {
    table.push_back({row.prefix, std::to_string(row.db.value), std::to_string(row.sums.keys),
                     std::to_string(row.sums.deadlines), HumanBytes(row.sums.bytes),
                     ShareText(row.sums.bytes, status.prefixes->total.bytes)});
  }
  return table;
}

std::string KeyUsageHtml(const ClusterStatus& status) {
  const std::string html = (status.key_groups ? GroupBarsHtml(*status.key_groups) : "") +
                           (status.prefixes ? PrefixBarsHtml(*status.prefixes) : "");
  return html.empty() ? html : "<div class=columns>" + html + "</div>";
}

}  // namespace norn::net::status
