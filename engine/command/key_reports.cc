#include "engine/command/key_reports.h"

#include <algorithm>
#include <optional>

#include "engine/base/number.h"
#include "engine/base/words.h"

namespace norn {
namespace {

void ReplyCount(std::string_view name, uint64_t count, ReplyWriter& reply) {
  reply.Bulk(name);
  reply.Integer(static_cast<int64_t>(count));
}

}  // namespace

std::string_view ParsePrefixesRequest(std::span<const std::string_view> words,
                                      PrefixesRequest* request) {
  constexpr size_t kUnderBytesMax = 1024;
  if (words.size() % 2 != 0) return "ERR syntax error";
  for (size_t at = 2; at < words.size(); at += 2) {
    if (WordIs(words[at], "prefix")) {
      request->under = words[at + 1];
      if (request->under.size() > kUnderBytesMax) return "ERR PREFIX is longer than 1024 bytes";
    } else if (WordIs(words[at], "count")) {
      const std::optional<int64_t> count = ParseInt64(words[at + 1]);
      if (!count || *count <= 0) return "ERR COUNT must be a positive integer";
      request->count = std::min(static_cast<size_t>(*count), PrefixTable::kRowsMax);
    } else {
      return "ERR syntax error";
    }
  }
  return {};
}

void ReplyGroups(std::span<const GroupReport> groups, ReplyWriter& reply) {
  reply.Array(groups.size());
  for (const GroupReport& row : groups) {
    reply.Map(10);
    reply.Bulk("group");
    reply.Bulk(row.group.name);
    reply.Bulk("policy");
    reply.Bulk(config::GroupPolicyName(row.group.policy));
    ReplyCount("maxmemory", row.group.cap_bytes, reply);
    ReplyCount("keys", row.sums.keys, reply);
    ReplyCount("memory", row.sums.bytes, reply);
    ReplyCount("hits", row.counters.hits, reply);
    ReplyCount("misses", row.counters.misses, reply);
    ReplyCount("evicted-keys", row.counters.evicted_keys, reply);
    ReplyCount("rejected-writes", row.counters.rejected_writes, reply);
    ReplyCount("full", row.full, reply);
  }
}

void ReplyPrefixes(const PrefixesRequest& request, const PrefixReport& report, Duration age,
                   std::span<const GroupReport> groups, ReplyWriter& reply) {
  reply.Map(5);
  ReplyCount("keys", report.total.keys, reply);
  ReplyCount("memory", report.total.bytes, reply);
  ReplyCount("age-ms", static_cast<uint64_t>(std::max<int64_t>(age.millis(), 0)), reply);
  reply.Bulk("prefixes");
  const size_t count = std::min(request.count, report.rows.size());
  reply.Array(count);
  for (const PrefixRow& row : std::span(report.rows).first(count)) {
    reply.Map(5);
    ReplyCount("db", row.db.value, reply);
    reply.Bulk("prefix");
    reply.Bulk(std::string(request.under).append(row.prefix));
    ReplyCount("keys", row.sums.keys, reply);
    ReplyCount("expires", row.sums.deadlines, reply);
    ReplyCount("memory", row.sums.bytes, reply);
  }
  reply.Bulk("groups");
  ReplyGroups(groups, reply);
}

}  // namespace norn
