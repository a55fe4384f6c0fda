#include "scenarios/tools/explore/client_draw.h"

#include <algorithm>
#include <cstdint>

#include "engine/base/prng.h"
#include "scenarios/testbed/clients/connection_profile.h"
#include "scenarios/tools/explore/settings.h"

namespace norn::scenarios {

void VaryClients(Scenario* scenario) {
  scenario->clients.varied = true;
  if (scenario->drill.kind != "script" || !scenario->cluster.enabled()) return;
  // A single shard has the databases of one server.
  const bool has_databases =
      std::ranges::any_of(scenario->node.options, [](const OptionChoice& option) {
        return option.name == "cluster-databases" ||
               (option.name == "cluster-single-shard" && option.values[0] == "yes");
      });
  Prng prng(static_cast<uint64_t>(scenario->seed) ^ 0x636c69656e7473ULL);
  if (!has_databases && HasRecentCommands(*scenario) && prng.OneIn(2))
    SetOption("cluster-databases", "8", &scenario->node.options);
}

}  // namespace norn::scenarios
