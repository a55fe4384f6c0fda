#pragma once
// The settings of a workload's row (spec/workload_row.h), from which a seed draws:
//
//   "cluster.shards=3 appendonly=yes|no save=|1~1 ; cluster.failover_every=100ms..1s except.short_pause=a~reason"
//
// One of the groups between " ; " applies, and of each setting one of the values between '|'. An empty value leaves the setting out, and '~'
// is a blank. A name is a key of scenario files, "except.CHECK", "replica.OPTION", or else an option of all nodes.

#include <functional>
#include <string>
#include <string_view>
#include <vector>
#include "engine/base/time.h"
#include "scenarios/testbed/spec/workload_row.h"

namespace norn::scenarios {

// Requires: each value fits its key.
void ApplySettings(std::string_view settings, Prng& prng, Scenario* scenario);

// Replaces an option of that name, and keeps the options in the order in which the parser returns them.
void SetOption(std::string name, std::string value, std::vector<OptionChoice>* options);

// Returns the value that the scenario gives all nodes for that option, or "".
std::string OptionOf(const Scenario& scenario, std::string_view name);

// Requires: there is an item.
template <typename Items>
auto Pick(Prng& prng, const Items& items) {
  return items[prng.Below(items.size())];
}

// Draws from `least` to `most`, each order of magnitude about as often.
Duration DrawSpan(Prng& prng, Duration least, Duration most);

// Draws by their weights among the rows that pass the test; null: none has a weight.
const WorkloadRow* DrawWorkload(Prng& prng, const std::function<bool(const WorkloadRow&)>& fits);

}  // namespace norn::scenarios
