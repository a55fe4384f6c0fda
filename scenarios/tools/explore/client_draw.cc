#include "scenarios/tools/explore/client_draw.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "engine/base/prng.h"
#include "scenarios/testbed/clients/connection_profile.h"
#include "scenarios/tools/explore/settings.h"

namespace norn::scenarios {
namespace {

// Lets a few clients be served in batches, and lets connections move between threads.
void VaryServing(Scenario* scenario) {
  Prng prng(static_cast<uint64_t>(scenario->seed) ^ 0x62617463686573ULL);
  const auto is_fiber_knob = [](const std::string& line) {
    return line.starts_with("client-fibers ");
  };
  if (prng.OneIn(5) && scenario->drill.enabled() &&
      std::ranges::none_of(scenario->drill.knobs, is_fiber_knob))
    scenario->drill.knobs.emplace_back("client-fibers 1");
  // Exclusive workloads expect a connection on every thread, and early releases lack the option.
  const bool is_exclusive = scenario->drill.enabled() && scenario->drill.kind != "script";
  const auto names_release = [](const OptionChoice& option) { return option.name == "release"; };
  if (prng.OneIn(5) && scenario->node.threads.high > 1 && !is_exclusive &&
      std::ranges::none_of(scenario->node.options, names_release))
    SetOption("io-threads-always-active", "no", &scenario->node.options);
}

}  // namespace

void VaryClients(Scenario* scenario) {
  scenario->clients.varied = true;
  VaryServing(scenario);
  if (scenario->drill.kind != "script" || !scenario->cluster.enabled()) return;
  // A single shard has the databases of one server.
  const bool has_databases =
      std::ranges::any_of(scenario->node.options, [](const OptionChoice& option) {
        return option.name == "cluster-databases" ||
               (option.name == "cluster-single-shard" && option.values[0] == "yes");
      });
  Prng prng(static_cast<uint64_t>(scenario->seed) ^ 0x636c69656e7473ULL);
  if (!has_databases && prng.OneIn(2)) SetOption("cluster-databases", "8", &scenario->node.options);
}

}  // namespace norn::scenarios
