#include "scenarios/tools/explore/release_faults.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/words.h"
#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/spec/release_names.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios {
namespace {

std::string_view VerbOf(const ScriptStep& step) {
  return kActRows[static_cast<size_t>(step.act)].name;
}

bool HasArgument(const ScriptStep& step, std::string_view argument) {
  return std::ranges::any_of(
      step.words, [argument](const std::string& word) { return WordIs(word, argument); });
}

// Tells whether the nodes keep neither snapshots nor an AOF.
bool IsCache(const Scenario& scenario) {
  return std::ranges::none_of(scenario.node.options, [](const OptionChoice& option) {
    return (option.name == "save" && !option.values[0].empty()) ||
           (option.name == "appendonly" && option.values[0] == "yes");
  });
}

// The other nodes wait for a node that dies in every load, for as long as it is restarted.
bool DiesInEveryLoad(const ScriptStep& step, const Scenario& /*scenario*/) {
  return VerbOf(step) == "crash-loop";
}

// Forgotten nodes that return elect a second primary.
bool ForgetsNode(const ScriptStep& step, const Scenario& /*scenario*/) {
  return step.act == Act::kForget || VerbOf(step) == "force-recovery" ||
         HasArgument(step, "forget");
}

// A cache waits for an absent node, although that can have no data.
bool KeepsCacheNodeAway(const ScriptStep& step, const Scenario& scenario) {
  return IsCache(scenario) && step.lasts > Duration::Seconds(10);
}

// A snapshot that a cache's replica has left over wins against its restarted primary.
bool SavesCache(const ScriptStep& step, const Scenario& scenario) {
  return IsCache(scenario) && (HasArgument(step, "save") || HasArgument(step, "bgsave"));
}

// Two replicas split their votes, and wait an eighth of the node timeout. Only the bound of an exact run is that tight.
bool SplitsVotes(const ScriptStep& step, const Scenario& scenario) {
  const int64_t replicas = scenario.cluster.replicas.high - (scenario.drill.witness ? 1 : 0);
  const bool ends_primary = (step.act == Act::kKill || step.act == Act::kPower) &&
                            step.node < static_cast<size_t>(scenario.cluster.shards.high);
  return IsExactRun(scenario) && replicas > 1 && ends_primary;
}

// A voter promises by its own timeout, so a primary with a longer one writes beside its successor.
bool ChangesNodeTimeout(const ScriptStep& step, const Scenario& /*scenario*/) {
  return HasArgument(step, "cluster-node-timeout");
}

struct KnownFault {
  std::string_view fixed_in;
  bool (*is_caused_by)(const ScriptStep&, const Scenario&);
};

constexpr auto kKnownFaults = std::to_array<KnownFault>({
    {"0.7.0", DiesInEveryLoad},
    {"0.7.0", ForgetsNode},
    {"0.7.0", KeepsCacheNodeAway},
    {"0.7.0", SavesCache},
    {"0.7.0", SplitsVotes},
    {"0.7.0", ChangesNodeTimeout},
});

}  // namespace

Scenario WithoutKnownFaults(Scenario scenario) {
  for (const std::string& release : ReleasesOf(scenario)) {
    for (const KnownFault& fault : kKnownFaults) {
      if (!IsReleaseBefore(release, fault.fixed_in)) continue;
      std::erase_if(scenario.drill.steps, [&](const std::string& line) {
        return fault.is_caused_by(ParseStep(line).value(), scenario);
      });
    }
  }
  return scenario;
}

}  // namespace norn::scenarios
