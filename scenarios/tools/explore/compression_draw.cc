#include "scenarios/tools/explore/compression_draw.h"

#include <algorithm>
#include <array>
#include <string>

#include "engine/base/prng.h"
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/tools/explore/settings.h"

namespace norn::scenarios {
namespace {

// Workloads that write strings, and neither fill memory nor compare sizes. "": those with phases.
constexpr auto kCompressedWorkloads = std::to_array<std::string_view>(
    {"", "script", "big_slots", "big_values", "caches", "contention", "damaged_files", "hot_keys",
     "hot_slot", "log_switches", "long_reads", "metering", "parallel_apply", "propagation",
     "typed_slots", "undeclared_keys"});

// Any other step would end the stricter checks of a script whose steps are all planned.
bool MaySwitchCompression(const Scenario& scenario) {
  return std::ranges::any_of(scenario.drill.steps, [](const std::string& line) {
    return !workloads::IsPlanned(ParseStep(line).value());
  });
}

}  // namespace

bool IgnoresValueMemory(const Scenario& scenario) {
  const auto names_release = [](const OptionChoice& option) { return option.name == "release"; };
  return !scenario.fleet.enabled() &&
         std::ranges::count(kCompressedWorkloads, scenario.drill.kind) > 0 &&
         std::ranges::none_of(scenario.node.options, names_release) &&
         std::ranges::none_of(scenario.node.replica_options, names_release);
}

bool IsOfCompression(std::string_view name) {
  return name.starts_with("value-compression") || name == "debug-compress-all" ||
         name == "dictionary-bytes";
}

void DrawCompression(Scenario* scenario) {
  Prng prng(static_cast<uint64_t>(scenario->seed) ^ 0x636f6d7072657373ULL);
  if (!prng.OneIn(5) || !IgnoresValueMemory(*scenario)) return;
  const bool forced = !prng.OneIn(3);
  const std::string option = forced ? "debug-compress-all" : "value-compression";
  const bool switches = MaySwitchCompression(*scenario) && prng.OneIn(2);
  const bool replicas_differ =
      !scenario->cluster.enabled() && scenario->node.replicas.low > 0 && prng.OneIn(2);
  const bool starts_on = !(switches || replicas_differ) || prng.OneIn(2);
  const std::string opposite = starts_on ? "no" : "yes";
  SetOption(option, starts_on ? "yes" : "no", &scenario->node.options);
  if (!forced) ApplySettings("value-compression-min=|0|32", prng, scenario);
  if (replicas_differ) SetOption(option, opposite, &scenario->node.replica_options);
  if (scenario->drill.enabled())
    ApplySettings("drill.knobs=dictionary-bytes~64|dictionary-bytes~512", prng, scenario);
  const int64_t half_ms = std::min<int64_t>(scenario->duration_ns / 2'000'000, 2000);
  for (int64_t count = switches ? prng.Between(1, 3) : 0; count > 0; --count) {
    scenario->drill.steps.push_back(StepText({.at = Duration::Millis(prng.Between(1, half_ms)),
                                              .act = prng.OneIn(3) ? Act::kSetAll : Act::kSet,
                                              .node = prng.Below(6),
                                              .lasts = Duration::Millis(prng.Between(1, half_ms)),
                                              .words = {option, opposite}}));
  }
}

}  // namespace norn::scenarios
