#pragma once
// Reads other nodes' replies to MEMORY GROUPS and MEMORY PREFIXES, and sums the figures of several nodes. Pure.

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "engine/command/key_reports.h"
#include "net/wire/reply_parser.h"

namespace norn::net {

// The reply to MEMORY PREFIXES. A row's prefix is whole, so it begins with the argument of PREFIX.
struct PrefixesReply {
  PrefixReport report;  // without made_at
  Duration age;
  std::vector<GroupReport> groups;
};

// Both return nullopt for an error, and for a reply of another shape. They ignore unknown fields.
std::optional<std::vector<GroupReport>> ParseGroupsReply(const Reply& reply);
std::optional<PrefixesReply> ParsePrefixesReply(const Reply& reply);

// Adds a node's groups to those of the same name in `sum`. The first node decides a group's policy. Caps add up, unless a node has none.
void AddGroupReports(std::span<const GroupReport> groups, std::vector<GroupReport>& sum);
// Returns the sums by database and prefix, the largest first.
PrefixReport SumPrefixReports(std::span<const PrefixReport> reports);

// Returns the memory of the groups that a full node may evict from. `node_evicts`: its maxmemory-policy is not noeviction.
uint64_t EvictableGroupBytes(std::span<const GroupReport> groups, bool node_evicts);

}  // namespace norn::net
