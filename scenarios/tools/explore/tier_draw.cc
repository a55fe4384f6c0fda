#include "scenarios/tools/explore/tier_draw.h"

#include <algorithm>
#include <string>

#include "engine/base/prng.h"
#include "scenarios/tools/explore/compression_draw.h"
#include "scenarios/tools/explore/settings.h"

namespace norn::scenarios {
namespace {

bool MayFailDisks(const Scenario& scenario) {
  const auto fails_disk = [](const std::string& step) {
    return step.find("io_error") != std::string::npos ||
           step.find("disk_full") != std::string::npos;
  };
  return scenario.HasFault(FaultKind::kIoError) || scenario.HasFault(FaultKind::kDiskFull) ||
         scenario.drill.kind == "log_switches" ||
         std::ranges::any_of(scenario.drill.steps, fails_disk);
}

}  // namespace

bool IsOfTier(std::string_view name) { return name.starts_with("tier-"); }

void DrawTier(Scenario* scenario) {
  Prng prng(static_cast<uint64_t>(scenario->seed) ^ 0x636f6c642074696dULL);
  if (!prng.OneIn(5) || !IgnoresValueMemory(*scenario) || MayFailDisks(*scenario)) return;
  ApplySettings("tier-dir=/ tier-size=1mb|4mb|128mb debug-tier-interval=5|20|100", prng, scenario);
  if (!scenario->cluster.enabled() && scenario->node.replicas.low > 0 && prng.OneIn(3))
    SetOption("debug-tier-interval", "-1", &scenario->node.replica_options);
  if (scenario->drill.enabled() && prng.OneIn(2))
    ApplySettings("drill.knobs=tier-batch-bytes~1|tier-batch-bytes~4096", prng, scenario);
}

}  // namespace norn::scenarios
