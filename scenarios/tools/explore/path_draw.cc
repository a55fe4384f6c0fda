#include "scenarios/tools/explore/path_draw.h"

#include <algorithm>

#include "engine/base/prng.h"
#include "scenarios/tools/explore/settings.h"
#include "sim/seed.h"

namespace norn::scenarios {

void DrawPaths(Scenario* scenario) {
  Prng prng = sim::PrngFor(static_cast<uint64_t>(scenario->seed), "paths");
  // Some scenarios use nodes.conf as a file that every node has.
  const bool names_file =
      std::ranges::any_of(scenario->node.options, [](const OptionChoice& option) {
        return std::ranges::count(option.values, "nodes.conf") > 0;
      });
  // Without a drill the option is left out (story_options.h).
  if (!prng.OneIn(4) || !scenario->cluster.enabled() || !scenario->drill.enabled() ||
      scenario->HasReleases() || names_file)
    return;
  ApplySettings("cluster-config-file=state/nodes.conf|./state/node/own.conf|/data/nodes.conf", prng,
                scenario);
}

}  // namespace norn::scenarios
