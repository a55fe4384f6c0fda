#pragma once
// Which losses of a host or zone a site cannot survive, and how to assume zones without adding such a loss.

#include <cstddef>
#include <string>
#include <vector>

#include "scenarios/tools/whatif/site.h"

namespace norn::scenarios {

// What the site cannot survive, whatever its options are; a sentence each. `all_vote`: replicas and witnesses vote too, as in norn.
std::vector<std::string> SiteWarnings(const Site& site, bool all_vote = true);
// Likewise, the failures after which Valkey and Redis cannot elect a primary.
std::vector<std::string> ValkeyWarnings(const Site& site, bool of_zones = true);

// Returns the hosts and zones without which norn has no majority of the votes.
std::vector<std::string> PlacesWithHalfOfVotes(const Site& site);

// Tells whether the loss of a zone stops the site although the loss of no single host does. `valkey`: by its rules too.
bool ZonesAddRisk(const Site& site, bool valkey);

// Gives each host that has no zone one of the first `zones`. Then moves and swaps hosts to remove such risks, norn's first.
// With many hosts it may miss the best placement. Requires: zones > 0, and the zones that nodes have are among those.
void AssumeZones(Site& site, size_t zones);

}  // namespace norn::scenarios
