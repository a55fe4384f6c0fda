#pragma once
// Which slots go where, by the rules of demand.h. A shard gives slots to several others at once, and all shards that must do so at the
// same time.

#include "engine/elastic/demand.h"
#include "engine/elastic/round.h"

namespace norn::elastic {

// `ready`: the primaries of new shards.
void Grow(Round& round, const Demand& demand, Nodes ready);

// Empties the shards on the highest numbers, each as a whole or not at all.
void Shrink(Round& round, const Demand& demand);

}  // namespace norn::elastic
