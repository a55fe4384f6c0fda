#pragma once
// Commands that give a key, or a field of a hash, a deadline that has passed already: it is gone at once. Their times are so far back
// that no clock of a story is there yet.

#include <string>

#include "engine/base/prng.h"
#include "scenarios/testbed/checkers/history/history.h"

namespace norn::scenarios {

// For a key that holds a string, or none. The reference keyspace (model.h) knows what they do.
Words PastCommand(const std::string& key, const std::string& value, Prng& prng);
// For a hash; some only write fields, so that there are any.
Words PastFieldCommand(const std::string& key, Prng& prng);

}  // namespace norn::scenarios
