#include "net/peer/key_report_replies.h"

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "engine/base/number.h"

namespace norn::net {
namespace {

// Reads the fields of a map, or of the array that RESP2 makes of it, and remembers whether one was missing or wrong.
class ReportFields {
 public:
  explicit ReportFields(const Reply& map) : map_(map) {}

  bool ok() const { return ok_; }

  const Reply& Field(std::string_view name) {
    for (size_t at = 0; at + 1 < map_.elements.size(); at += 2) {
      if (map_.elements[at].text == name) return map_.elements[at + 1];
    }
    ok_ = false;
    return missing_;
  }

  // The result is limited, so that the sum over all nodes cannot overflow.
  uint64_t Count(std::string_view name) {
    constexpr uint64_t kCountMax = uint64_t{1} << 50;
    const std::optional<uint64_t> count = ParseUint64(Field(name).text);
    ok_ &= count.has_value();
    return std::min(count.value_or(0), kCountMax);
  }

  config::GroupPolicy Policy(std::string_view name) {
    using enum config::GroupPolicy;
    for (const config::GroupPolicy policy : {kDefault, kEvict, kNoEviction}) {
      if (Field(name).text == config::GroupPolicyName(policy)) return policy;
    }
    ok_ = false;
    return kDefault;
  }

 private:
  const Reply& map_;
  const Reply missing_;
  bool ok_ = true;
};

}  // namespace

std::optional<std::vector<GroupReport>> ParseGroupsReply(const Reply& reply) {
  if (reply.type != ReplyType::kArray || reply.elements.size() > KeyGroups::kSizeMax)
    return std::nullopt;
  std::vector<GroupReport> groups;
  for (const Reply& element : reply.elements) {
    ReportFields row(element);
    groups.push_back({.group = {.name = row.Field("group").text,
                                .policy = row.Policy("policy"),
                                .cap_bytes = row.Count("maxmemory")},
                      .sums = {.keys = row.Count("keys"), .bytes = row.Count("memory")},
                      .counters = {.hits = row.Count("hits"),
                                   .misses = row.Count("misses"),
                                   .evicted_keys = row.Count("evicted-keys"),
                                   .rejected_writes = row.Count("rejected-writes")},
                      .full = row.Count("full")});
    if (!row.ok()) return std::nullopt;
  }
  return groups;
}

std::optional<PrefixesReply> ParsePrefixesReply(const Reply& reply) {
  constexpr uint64_t kAgeMsMax = uint64_t{1} << 40;  // fits a Duration
  ReportFields whole(reply);
  PrefixesReply parsed;
  parsed.report.total = {.keys = whole.Count("keys"), .bytes = whole.Count("memory")};
  parsed.age = Duration::Millis(static_cast<int64_t>(std::min(whole.Count("age-ms"), kAgeMsMax)));
  for (const Reply& element : whole.Field("prefixes").elements) {
    ReportFields row(element);
    const uint64_t db = row.Count("db");
    parsed.report.rows.push_back({.db = DbIndex{static_cast<uint32_t>(db)},
                                  .prefix = row.Field("prefix").text,
                                  .sums = {.keys = row.Count("keys"),
                                           .deadlines = row.Count("expires"),
                                           .bytes = row.Count("memory")}});
    if (!row.ok() || !std::in_range<uint32_t>(db)) return std::nullopt;
  }
  std::optional<std::vector<GroupReport>> groups = ParseGroupsReply(whole.Field("groups"));
  if (!groups || !whole.ok()) return std::nullopt;
  parsed.groups = *std::move(groups);
  return parsed;
}

void AddGroupReports(std::span<const GroupReport> groups, std::vector<GroupReport>& sum) {
  for (const GroupReport& added : groups) {
    const auto row = std::ranges::find_if(
        sum, [&](const GroupReport& known) { return known.group.name == added.group.name; });
    if (row == sum.end()) {
      sum.push_back(added);
      continue;
    }
    const bool is_capped = row->group.cap_bytes != 0 && added.group.cap_bytes != 0;
    row->group.cap_bytes = is_capped ? row->group.cap_bytes + added.group.cap_bytes : 0;
    row->sums += added.sums;
    row->counters += added.counters;
    row->full += added.full;
  }
}

PrefixReport SumPrefixReports(std::span<const PrefixReport> reports) {
  PrefixReport sum;
  std::map<std::pair<uint32_t, std::string_view>, KeySums> by_prefix;
  for (const PrefixReport& report : reports) {
    sum.total += report.total;
    for (const PrefixRow& row : report.rows) by_prefix[{row.db.value, row.prefix}] += row.sums;
  }
  sum.rows.reserve(by_prefix.size());
  for (const auto& [name, sums] : by_prefix)
    sum.rows.push_back(
        {.db = DbIndex{name.first}, .prefix = std::string(name.second), .sums = sums});
  SortByMemory(sum.rows);
  return sum;
}

uint64_t EvictableGroupBytes(std::span<const GroupReport> groups, bool node_evicts) {
  uint64_t bytes = 0;
  for (const GroupReport& row : groups) {
    const config::GroupPolicy policy = row.group.policy;
    if (policy == config::GroupPolicy::kEvict ||
        (policy == config::GroupPolicy::kDefault && node_evicts))
      bytes += row.sums.bytes;
  }
  return bytes;
}

}  // namespace norn::net
