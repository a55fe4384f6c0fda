#include "scenarios/tools/explore/exact_draw.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/operations/steps/stage.h"
#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/tools/explore/settings.h"

namespace norn::scenarios {
namespace {

// The settings of settings.h. Simulated nodes have no save points unless they are told, so these repeat the default.
constexpr std::string_view kExactDefaults =
    "duration=1s clients.count=0 node.threads=1|1..3 cluster-node-timeout=default "
    "save=3600~1~300~100~60~10000 endpoint-port=|6380";
constexpr std::string_view kExactDeployments =
    "cluster.shards=1 cluster.replicas=2 drill.witness=true cluster-single-shard=yes "
    "sentinel-port=26379 ; "
    "cluster.shards=1 cluster.replicas=2 cluster-single-shard=|yes ; "
    "cluster.shards=3 cluster.replicas=1";
// Those of guarantees.md.
constexpr std::string_view kExactDurability =
    "appendonly=default ; appendonly=default ; appendonly=no|yes ; target-sync-replicas=1 "
    "appendonly=no|yes ; "
    "target-sync-replicas=1 appendonly=yes appendfsync=always";

// The steps of one guarantee, as forms of orders.h. P is a primary, R a replica or the witness, N any node, and T a hash tag.
// DOWN is the time until a node starts again. BUSY is a time below the limit for a busy node.
struct Guarantee {
  int weight;
  std::string_view steps;
  int64_t shards_min = 1;
  std::string_view needed_option = {};
  int64_t count_max = 3;
};

constexpr auto kGuarantees = std::to_array<Guarantee>({
    {12, "kill P DOWN"},
    {2, "kill R DOWN"},
    {.weight = 2,
     .steps = "power P|P|R DOWN",
     .needed_option = "target-sync-replicas",
     .count_max = 1},
    {5, "term P|N DOWN"},
    {3, "send ?R CLUSTER FAILOVER"},
    {.weight = 2, .steps = "switch N", .needed_option = "sentinel-port"},
    {4, "send ?P CLUSTER MIGRATESLOTS SLOTSRANGE $slot $slot NODE $id", 2},
    {3, "move ?P T 1ms|20ms", 2},
    {3, "block-executor P|P|R 0|0|1 BUSY"},
    {.weight = 2,
     .steps = "block-executor P 0|1 30s",
     .needed_option = "target-sync-replicas",
     .count_max = 1},
    {2, "blip BUSY"},
});

class ExactDrawer {
 public:
  ExactDrawer(Prng& prng, Scenario& scenario) : prng_(prng), scenario_(scenario) {}

  void Draw() {
    scenario_.drill.watchers = {std::string(kExactWatcher)};
    for (const std::string_view settings : {kExactDefaults, kExactDeployments, kExactDurability})
      ApplySettings(settings, prng_, &scenario_);
    const Guarantee* guarantee = DrawGuarantee();
    Duration at;
    for (int64_t count = std::min(prng_.Between(2, 3), guarantee->count_max); count > 0; --count) {
      at = at + Duration::Millis(prng_.Between(0, 2000));
      scenario_.drill.steps.push_back(DrawStep(*guarantee, at));
      // What one kind of step leaves behind may break the next kind.
      if (prng_.OneIn(3)) guarantee = DrawGuarantee();
    }
  }

 private:
  const Guarantee* DrawGuarantee() {
    const Guarantee* drawn = nullptr;
    int64_t total = 0;
    for (const Guarantee& guarantee : kGuarantees) {
      const bool has_option =
          guarantee.needed_option.empty() ||
          (guarantee.needed_option == "target-sync-replicas" && IsAlwaysSynchronous(scenario_)) ||
          std::ranges::count(scenario_.node.options, guarantee.needed_option, &OptionChoice::name) >
              0;
      if (!has_option || scenario_.cluster.shards.low < guarantee.shards_min) continue;
      // The engine of 0.7.0 replaces a busy primary.
      if (scenario_.HasReleases() && guarantee.steps.starts_with("block-executor")) continue;
      total += guarantee.weight;
      if (prng_.Between(1, total) <= guarantee.weight) drawn = &guarantee;
    }
    return drawn;
  }

  std::string DrawStep(const Guarantee& guarantee, Duration at) {
    const int64_t shards = scenario_.cluster.shards.low;
    const int64_t nodes = shards * (1 + scenario_.cluster.replicas.low);
    std::string line = fmt::format("{}ms", at.millis());
    for (std::string word :
         workloads::DrawForm(guarantee.steps, prng_, static_cast<size_t>(nodes))) {
      line += word.starts_with('?') ? " ?" : " ";
      if (word.starts_with('?')) word.erase(0, 1);
      if (word == "P") word = std::to_string(prng_.Between(0, shards - 1));
      if (word == "R") word = std::to_string(prng_.Between(shards, nodes - 1));
      if (word == "N") word = std::to_string(prng_.Between(0, nodes - 1));
      if (word == "T") word = std::to_string(prng_.Below(workloads::kScriptTags));
      if (word == "DOWN") word = fmt::format("{}ms", DrawDownTime(guarantee).millis());
      if (word == "BUSY")
        word = fmt::format("{}ms", prng_.Between(100, prng_.OneIn(3) ? 14'900 : 4000));
      line += word;
    }
    return StepText(ParseStep(line).value());
  }

  // A supervisor restarts a process before it is replaced, during that, or afterwards. A host is away for longer.
  Duration DrawDownTime(const Guarantee& guarantee) {
    if (guarantee.steps.starts_with("power")) return Duration::Millis(prng_.Between(1000, 20'000));
    return Duration::Millis(prng_.OneIn(3) ? prng_.Between(1, 500) : prng_.Between(1000, 2000));
  }

  Prng& prng_;
  Scenario& scenario_;
};

}  // namespace

void DrawExactRun(Prng& prng, Scenario* scenario) { ExactDrawer(prng, *scenario).Draw(); }

}  // namespace norn::scenarios
