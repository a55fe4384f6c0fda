#include "engine/metrics/key_metrics.h"

#include <cstdint>
#include <string_view>
#include <utility>

#include "engine/metrics/nameable_prefixes.h"

namespace norn {
namespace {

struct GroupMetric {
  std::string_view name;
  MetricType type;
  std::string_view help;
  uint64_t (*value)(const GroupReport&);
};

struct PrefixMetric {
  std::string_view name;
  std::string_view help;
  uint64_t KeySums::*value;
};

// clang-format off
constexpr GroupMetric kGroupMetrics[] = {
    {"norn_key_group_memory_bytes", MetricType::kGauge, "Memory of the keys of a group of key-groups, including their values on SSD.", [](const GroupReport& g) { return g.sums.bytes; }},
    {"norn_key_group_max_bytes", MetricType::kGauge, "The cap of a key group on this node; 0: none.", [](const GroupReport& g) { return g.group.cap_bytes; }},
    {"norn_key_group_keys", MetricType::kGauge, "Keys in a key group.", [](const GroupReport& g) { return g.sums.keys; }},
    {"norn_key_group_full", MetricType::kGauge, "1 while a key group is at its cap and has no key to evict, so that it refuses writes.", [](const GroupReport& g) { return g.full; }},
    {"norn_key_group_hits", MetricType::kCounter, "Reads in a key group that found their key.", [](const GroupReport& g) { return g.counters.hits; }},
    {"norn_key_group_misses", MetricType::kCounter, "Reads in a key group that did not find their key.", [](const GroupReport& g) { return g.counters.misses; }},
    {"norn_key_group_evicted_keys", MetricType::kCounter, "Keys of a key group that were evicted, for its cap or for maxmemory.", [](const GroupReport& g) { return g.counters.evicted_keys; }},
    {"norn_key_group_rejected_writes", MetricType::kCounter, "Writes that a key group has refused at its cap.", [](const GroupReport& g) { return g.counters.rejected_writes; }},
};

constexpr PrefixMetric kPrefixMetrics[] = {
    {"norn_key_prefix_memory_bytes", "Memory of the keys with one of the largest prefixes. Needs metrics-key-prefixes yes.", &KeySums::bytes},
    {"norn_key_prefix_keys", "Keys with one of the largest prefixes. Needs metrics-key-prefixes yes.", &KeySums::keys},
};
// clang-format on

void AddGroupMetric(const GroupMetric& metric, std::span<const KeyFigures> nodes, Exposition& out) {
  bool begun = false;
  for (const KeyFigures& figures : nodes) {
    for (const GroupReport& row : figures.groups) {
      if (!std::exchange(begun, true)) out.Family(metric.name, metric.type, metric.help);
      const auto value = static_cast<double>(metric.value(row));
      figures.node.empty() ? out.Sample(value, {{"group", row.group.name}})
                           : out.Sample(value, {{"node", figures.node}, {"group", row.group.name}});
    }
  }
}

void AddPrefixMetric(const PrefixMetric& metric, std::span<const KeyFigures> nodes,
                     Exposition& out) {
  bool begun = false;
  for (const KeyFigures& figures : nodes) {
    if (figures.prefixes == nullptr) continue;
    for (const PrefixRow& row : NameablePrefixes(*figures.prefixes)) {
      if (!std::exchange(begun, true)) out.Family(metric.name, MetricType::kGauge, metric.help);
      const auto value = static_cast<double>(row.sums.*metric.value);
      const std::string db = std::to_string(row.db.value);
      figures.node.empty()
          ? out.Sample(value, {{"db", db}, {"prefix", row.prefix}})
          : out.Sample(value, {{"node", figures.node}, {"db", db}, {"prefix", row.prefix}});
    }
  }
}

}  // namespace

void AddKeyMetrics(std::span<const KeyFigures> nodes, Exposition& out) {
  for (const GroupMetric& metric : kGroupMetrics) AddGroupMetric(metric, nodes, out);
  for (const PrefixMetric& metric : kPrefixMetrics) AddPrefixMetric(metric, nodes, out);
}

}  // namespace norn
