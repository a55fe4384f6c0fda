#pragma once
// The drills. Each plays `site.settings().rounds` rounds on nodes that serve, and returns when all passed.

#include "scenarios/drills/site.h"

namespace norn::scenarios::drills {

void LongReads(Site& site);
void BigValues(Site& site);
void BigSlots(Site& site);
void Propagation(Site& site);
void Contention(Site& site);
void Memory(Site& site);
void Users(Site& site);
void Certificates(Site& site);
void Refusals(Site& site);
void ClusterOptions(Site& site);

}  // namespace norn::scenarios::drills
