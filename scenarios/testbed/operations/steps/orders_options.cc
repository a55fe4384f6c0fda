// Options. One that has no row here is drawn by its kind, from small values, and costs nothing.

#include <absl/strings/str_split.h>

#include <algorithm>
#include <array>
#include <set>
#include <variant>

#include "engine/config/table.h"
#include "scenarios/testbed/operations/steps/orders.h"

namespace norn::scenarios::workloads {
namespace {

struct OptionCost {
  std::string_view name;
  Costs costs = cost::kNothing;
  std::string_view values = {};  // with '|' between them; "": by its kind
};

constexpr auto kOptionCosts = std::to_array<OptionCost>({
    {"maxmemory", cost::kOutage, "1|2mb|2Mi|1%"},
    {"maxmemory-policy", cost::kNothing,
     "noeviction|volatile-lru|volatile-lfu|volatile-ttl|volatile-adaptive"},
    // Only the keys of the watcher `groups` can reach a cap, or become evictable.
    {"key-groups", cost::kNothing,
     "cache:*~4kb~evict~jobs:*~2kb~noeviction|cache:*~2kb~evict~jobs:*~1~noeviction~*~0~noeviction|"
     "cache:*~8kb~evict~cache:stream*~2kb~evict~jobs:*~0~noeviction~*~1gb~default|"
     "cache:*~4kb~evict~jobs:*~4kb~noeviction~{*~1gb~noeviction~db=1~1gb~default"},
    {"memory-limit", cost::kOutage},
    {"debug-refuse-permits", cost::kOutage},
    {"maxmemory-clients", cost::kOutage, "1mb"},
    {"maxmemory-request", cost::kNothing, "1mb"},
    {"maxclients", cost::kNothing, "2000"},
    {"timeout", cost::kNothing, "1|2"},
    {"busy-reply-threshold", cost::kOutage},
    {"client-output-buffer-limit", cost::kOutage, "replica~16kb~0~0|pubsub~1kb~0~0"},
    {"notify-keyspace-events", cost::kNothing, "KEA|Ex"},
    {"bf.bloom-fp-rate", cost::kNothing, "0.5|0.0001"},
    {"bf.bloom-tightening-ratio", cost::kNothing, "0.1|0.9"},
    {"appendonly", cost::kFiles},
    {"appendfsync", cost::kFiles},
    {"no-appendfsync-on-rewrite", cost::kFiles},
    {"save", cost::kFiles, "1~1|3600~1"},
    {"shutdown-on-sigterm", cost::kFiles | cost::kAway, "save|nosave|now|force|failover"},
    {"shutdown-timeout", cost::kAway, "0|1"},
    {"min-replicas-to-write", cost::kOutage, "1|2"},
    {"min-replicas-max-lag", cost::kOutage},
    {"repl-timeout", cost::kOutage, "1|2"},
    {"repl-diskless-sync-delay", cost::kOutage, "0|1"},
    {"repl-diskless-load", cost::kNothing, "disabled|swapdb"},
    {"replica-serve-stale-data", cost::kNothing},
    {"replica-ignore-maxmemory", cost::kOutage},
    {"target-sync-replicas", cost::kPromise | cost::kOutage, "0|1|-1"},
    {"min-sync-replicas", cost::kOutage, "0|1|2"},
    {"durability-max-lag", cost::kPromise | cost::kOutage, "0|1"},
    {"sync-eligible", cost::kOutage},
    {"cluster-node-timeout", cost::kOutage | cost::kAway, "300|700|2000"},
    {"cluster-replica-no-failover", cost::kOutage, "yes|no"},
    {"rdbcompression", cost::kNothing, "yes|no"},
    {"debug-compress-all", cost::kNothing},
    {"maxmemory-scripts", cost::kNothing, "1mb"},
    {"cluster-replica-validity-factor", cost::kOutage},
    {"cluster-manual-failover-timeout", cost::kOutage, "1|100|2000"},
    {"cluster-link-sendbuf-limit", cost::kOutage | cost::kAway, "1|4096"},
    {"cluster-blacklist-ttl", cost::kNothing, "1|2"},
});

// By the beginning of their names.
constexpr auto kUndrawnOptions = std::to_array<Undrawn>({
    {"cluster-announce-", "the drill's clients know each node by one address"},
    {"cluster-preferred-endpoint-type", "the drill's clients know each node by one address"},
    {"priority-subnets", "the drill's clients have no reserved connections"},
    {"replica-announce-", "the drill's clients know each node by one address"},
    {"cluster-witness", "drill.witness sets it"},
    {"memory-limit", "features of its own set it"},
    {"cluster-secret", "the step `rekey` changes it"},
    {"cluster-seeds", "a scenario's cluster exists from its start"},
    {"elastic-", "a scenario has the controller throughout, or not at all"},
    {"sentinel-password", "the drill's clients of Sentinel's port do not log in"},
    {"cluster-allow-reads-when-down", "it allows stale reads, which the judge takes for losses"},
    {"replica-read-only", "outside a cluster the drill's clients find the primary by it"},
    {"replicaof", "REPLICAOF is drawn"},
    {"primaryauth", "drill.users_percent sets it"},
    {"primaryuser", "drill.users_percent sets it"},
    {"dir", "the step `wipe` knows the files by their usual names"},
    {"dbfilename", "the step `wipe` knows the files by their usual names"},
    {"shutdown-on-sigint", "the simulator sends only SIGTERM"},
    {"rdb-write-version", "an old version cannot hold every type"},
    {"hll-sparse-max-bytes", "nodes that differ in it hold other bytes, as in Valkey"},
    {"import-mode", "it stops expiry on one node, so copies differ"},
    {"latency-tracking-info-percentiles", "it changes only the text of INFO"},
    {"availability-zone", "it changes only the text of INFO"},
    {"locale-collate", "the simulator has one locale"},
});

struct UndrawnGroup {
  config::Group group;
  std::string_view reason;
};

constexpr auto kUndrawnGroups = std::to_array<UndrawnGroup>({
    {config::Group::kNetwork, "the drill's clients know each node by one address"},
    {config::Group::kTls, "a scenario speaks TLS throughout, or not at all"},
    {config::Group::kSecurity, "a scenario has users throughout, or not at all"},
    {config::Group::kArchive, "a scenario has an archive throughout, or not at all"},
    {config::Group::kProcess, "a simulated node is no process"},
    {config::Group::kLog, "the judge reads no log"},
    {config::Group::kDebug, "they are for tests, and break promises on purpose"},
});

const OptionCost* FindOptionCost(std::string_view name) {
  const auto* const row = std::ranges::find(kOptionCosts, name, &OptionCost::name);
  return row == kOptionCosts.end() ? nullptr : row;
}

template <typename Kind>
std::vector<std::string> SmallValues(const Kind& kind) {
  using Number = decltype(kind.min);
  std::set<Number> values;
  for (const int small : {0, 1, 2, 8, 64}) {
    values.insert(std::clamp(static_cast<Number>(small), kind.min, kind.max));
  }
  std::vector<std::string> texts;
  texts.reserve(values.size());
  for (const Number value : values) texts.push_back(std::to_string(value));
  return texts;
}

}  // namespace

std::string_view WhyUndrawn(const config::Row& option) {
  if (option.Has(config::kFixed)) return "it cannot be changed while a node runs";
  if (option.Has(config::kUnused)) return "it has no effect";
  if (FindOptionCost(option.name) != nullptr) return "";
  for (const Undrawn& row : kUndrawnOptions) {
    if (option.name.starts_with(row.name)) return row.reason;
  }
  const auto* const group = std::ranges::find(kUndrawnGroups, option.group, &UndrawnGroup::group);
  return group == kUndrawnGroups.end() ? "" : group->reason;
}

std::vector<std::string> ValuesOf(const config::Row& option) {
  if (!WhyUndrawn(option).empty()) return {};
  const OptionCost* const row = FindOptionCost(option.name);
  if (row != nullptr && !row->values.empty()) return absl::StrSplit(std::string(row->values), '|');
  if (std::holds_alternative<config::BoolKind>(option.kind)) return {"yes", "no"};
  if (const auto* const kind = std::get_if<config::IntKind>(&option.kind))
    return SmallValues(*kind);
  if (const auto* const kind = std::get_if<config::UintKind>(&option.kind)) {
    return SmallValues(*kind);
  }
  std::vector<std::string> names;
  if (const auto* const kind = std::get_if<config::EnumKind>(&option.kind)) {
    for (const config::EnumName& name : kind->names) names.emplace_back(name.name);
  }
  return names;
}

Costs CostOfOption(std::string_view name) {
  const config::Row* const option = config::FindOption(name);
  if (option == nullptr) return cost::kNothing;
  if (!WhyUndrawn(*option).empty()) return cost::kRuin;
  const OptionCost* const row = FindOptionCost(option->name);
  return row == nullptr ? cost::kNothing : row->costs;
}

}  // namespace norn::scenarios::workloads
