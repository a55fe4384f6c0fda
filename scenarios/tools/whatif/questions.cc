#include "scenarios/tools/whatif/questions.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <string>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/base/prng.h"
#include "scenarios/testbed/nodes/durability_options.h"
#include "scenarios/testbed/nodes/server.h"
#include "scenarios/testbed/nodes/valkey_bus_link.h"
#include "scenarios/testbed/spec/shard_zones.h"
#include "scenarios/testbed/spec/story_options.h"
#include "scenarios/tools/explore/scenario_draw.h"

namespace norn::scenarios {
namespace {

// A fault comes within FaultWindowOf after this: clients have written, and timers are at any phase.
constexpr Duration kBeforeFault = Duration::Seconds(1);
// A fault lasts two node timeouts and this. An outage that is still on by then waits for the nodes' return.
constexpr Duration kBeyondTimeouts = Duration::Seconds(4);
// The time limit of a rolling restart, for each node, beside two node timeouts.
constexpr Duration kRestartMax = Duration::Seconds(30);
constexpr int64_t kWritesOfClient = 25;  // a second

Duration NodeTimeoutOf(const Setting& setting) {
  return Duration::Millis(
      ParseInt64(setting.options.ValueOf(std::string(kNodeTimeoutOption))).value());
}

// Simulated nodes start together, so they ping together. Valkey's detection depends on the time since the last ping.
Duration FaultWindowOf(const Setting& setting) {
  const Duration second = Duration::Seconds(1);
  if (!setting.valkey) return second;
  return std::max(
      second, ValkeyPings::Of(setting.site.Nodes().size(), NodeTimeoutOf(setting) / 2).news_every);
}

// What the size of the data adds to one restart at most: a snapshot, a load and a full sync.
Duration DataTimeOf(const Setting& setting) {
  return setting.data.load_time() * 2 + setting.data.full_sync_time();
}

// Leaves a derived option unset, because a default does not act like an equal value that is set: some waits are longer under the short node
// timeout, and the last release has other defaults. A protection that is off stays set, as the nodes may lack the option that turns it off.
std::map<std::string, std::string> NodeOptionsOf(SiteOptions options, Question question) {
  // The last release starts with min-sync-replicas only if target-sync-replicas is set.
  if (question == Question::kUpgrade && options.ValueOf("min-sync-replicas") != "0")
    options.Set("target-sync-replicas", options.ValueOf("target-sync-replicas"));
  std::map<std::string, std::string> values = options.simulated;
  if (options.single_shard() && options.IsDerived(kNodeTimeoutOption))
    values[std::string(kNodeTimeoutOption)] = kUnsetNodeTimeout;
  bool has_real_defaults = false;
  for (const auto& [name, off] : {std::pair("appendonly", "no"), {"target-sync-replicas", "0"}}) {
    if (!options.IsDerived(name) || options.ValueOf(name) == off) continue;
    values[name] = kRealDefaults;
    has_real_defaults = true;
  }
  // Without the real defaults, a scenario that does not name this option has it off.
  if (!has_real_defaults && options.ValueOf("target-sync-replicas") != "0")
    values["sync-unclean-recovery"] = options.ValueOf("sync-unclean-recovery");
  return values;
}

void AddModelOptions(const Setting& setting, std::vector<OptionChoice>& options) {
  const auto add = [&options](std::string_view name, const auto& value) {
    options.push_back({std::string(name), {fmt::to_string(value)}});
  };
  if (setting.valkey) add(kServerOption, setting.server());
  if (setting.site.endpoint_clients || setting.site.Count(LayoutRole::kEndpoint) > 0)
    add(kClientsOption, std::string(setting.site.endpoint_clients ? "endpoint" : "cluster"));
  if (setting.data.bytes == 0) return;
  add(kDataSizeOption, setting.data.bytes);
  add(kBandwidthOption, setting.data.link_bytes_per_second);
  add(kLoadSpeedOption, setting.data.load_bytes_per_second);
}

// Each waits for its reply, so it takes more of them where that comes from afar.
int64_t ClientsOf(const Setting& setting) {
  constexpr int64_t kClientsMax = 1000;
  const int64_t waiting =
      setting.writes_per_second * 3 * setting.latency_ns / Duration::Seconds(1).ns;
  return std::clamp<int64_t>(std::max(setting.writes_per_second / kWritesOfClient, waiting), 1,
                             kClientsMax);
}

Scenario CalmStory(const Setting& setting, Question question) {
  Scenario story;
  // What holds under any options; outages and losses are measured, not judged.
  story.checks = {"one_claimant", "one_writer", "one_order", "slots_served"};
  if (setting.valkey) story.checks = {"slots_served"};  // the others are promises of norn
  for (const auto& [name, value] : NodeOptionsOf(setting.options, question))
    story.node.options.push_back({name, {value}});
  AddModelOptions(setting, story.node.options);
  ShardZones zones;
  for (const Site::Shard& shard : setting.site.shards) {
    zones.emplace_back();
    for (const SiteNode& node : shard) zones.back().push_back(LayoutWord(node.role, node.zone));
  }
  story.cluster.layout = ShardZonesText(zones);
  if (!setting.site.others.empty()) story.cluster.layout += ",";
  for (const SiteNode& node : setting.site.others)
    story.cluster.layout += " " + LayoutWord(node.role, node.zone);
  story.cluster.shards = {std::ssize(zones), std::ssize(zones)};
  story.cluster.seed_config = true;
  story.network.latency_ns = {setting.latency_ns, setting.latency_ns};
  story.network.jitter_ns = {setting.latency_ns / 5, setting.latency_ns / 5};
  const int64_t clients = ClientsOf(setting);
  const int64_t pause_ns = std::max<int64_t>(
      Duration::Seconds(clients).ns / setting.writes_per_second - 2 * setting.latency_ns, 0);
  story.clients.count = {clients, clients};
  story.clients.think_time_ns = {pause_ns / 2, pause_ns + pause_ns / 2};
  story.clients.timeout_ns = {Duration::Seconds(1).ns, Duration::Seconds(1).ns};
  const int64_t groups =
      std::min<int64_t>(16 * std::ssize(zones), 1000);  // so that each shard has some
  story.clients.groups = {groups, groups};
  story.weights[static_cast<size_t>(Family::kWrite)] = 1;
  story.ending.serve_within_ns =
      (NodeTimeoutOf(setting) * 4 + kRestartMax + DataTimeOf(setting) * 2).ns;
  story.ending.converge_within_ns = story.ending.serve_within_ns;
  return story;
}

// The number of a primary. Those come first whose shard has the fewest nodes on other hosts.
uint32_t VictimOf(const Site& site, uint64_t seed) {
  std::vector<uint32_t> shards(site.shards.size());
  std::iota(shards.begin(), shards.end(), 0);
  std::ranges::stable_sort(shards, {}, [&site](uint32_t i) {
    const Site::Shard& shard = site.shards[i];
    return std::ssize(shard) - std::ranges::count(shard, shard[0].host, &SiteNode::host);
  });
  return shards[(seed + shards.size() - 1) % shards.size()];
}

faults::FaultPlan PlanOf(const Site& site, Question question, uint64_t seed,
                         faults::PlannedFault fault) {
  const std::vector<SiteNode> nodes = site.Nodes();
  fault.target = VictimOf(site, seed);
  if (question == Question::kHost || question == Question::kReturn) {
    faults::FaultPlan plan;
    const std::string& host = nodes[fault.target].host;
    fault.kind = FaultKind::kHostDead;
    for (fault.target = 0; fault.target < nodes.size(); ++fault.target) {
      if (nodes[fault.target].host == host) plan.push_back(fault);
    }
    return plan;
  }
  if (question == Question::kZone) {
    const std::vector<std::string> zones = site.Zones();
    const std::string& zone = zones[(seed + zones.size() - 1) % zones.size()];
    fault.target =
        static_cast<uint32_t>(std::ranges::find(nodes, zone, &SiteNode::zone) - nodes.begin());
    fault.kind = FaultKind::kZone;
    fault.other = true;
  } else if (question == Question::kKill) {
    fault.kind = FaultKind::kKill;
    fault.amount = 0;
  } else {
    fault.kind = FaultKind::kIsolate;
  }
  return {fault};
}

}  // namespace

Setting SettingOfValkey(Setting setting) {
  setting.valkey = true;
  setting.site.endpoint_clients = false;
  setting.options = OptionsOfValkey(std::move(setting.options));
  if (!std::exchange(setting.site.others, {}).empty())
    setting.site.notes.emplace_back("Valkey has no witnesses or endpoints: they are left out.");
  return setting;
}

Scenario StoryOf(const Setting& setting, Question question, uint64_t seed) {
  Scenario story = CalmStory(setting, question);
  story.name = RowOf(question).name;
  story.description = RowOf(question).doc;
  story.seed = static_cast<int64_t>(seed);
  const Duration timeouts = NodeTimeoutOf(setting) * 2;
  if (question == Question::kRestart || question == Question::kUpgrade) {
    const bool upgrades = question == Question::kUpgrade;
    story.upgrade.from = upgrades && !setting.valkey ? kLastRelease : kThisRelease;
    story.upgrade.hands_over = upgrades;
    story.upgrade.every_ns = {Duration::Seconds(1).ns, Duration::Seconds(2).ns};
    story.upgrade.ends_story = true;
    story.duration_ns =
        (timeouts + kRestartMax + DataTimeOf(setting)).ns * std::ssize(setting.site.Nodes());
    return story;
  }
  const Duration at =
      kBeforeFault + Duration::Millis(Prng(seed).Between(0, FaultWindowOf(setting).millis() - 1));
  const Duration lasts = timeouts + kBeyondTimeouts;
  if (question == Question::kReturn) {
    const Duration away = NodeTimeoutOf(setting) / 2;
    story.duration_ns = (at + away + lasts + DataTimeOf(setting)).ns;
    story.plan = PlanOf(setting.site, question, seed, {.at = at, .lasts = away});
    return story;
  }
  story.duration_ns = (at + lasts).ns;
  // The story's end heals it.
  story.plan = PlanOf(setting.site, question, seed, {.at = at, .lasts = lasts + kBeforeFault});
  return story;
}

}  // namespace norn::scenarios
