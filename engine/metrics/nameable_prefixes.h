#pragma once
// Which key prefixes the metrics and the status may name. The names of keys can hold personal data, and both outputs are shared more
// widely than the keys.

#include <cstddef>
#include <vector>

#include "engine/command/key_reports.h"

namespace norn {

// The COUNT with which to ask a node for its prefixes. Each row that the node leaves out has under 0.4% of its memory.
inline constexpr size_t kRowsForNaming = 256;

// Returns the report's largest rows, at most 16. Each has at least 1% of all memory and 1 MiB, and its prefix matches
// `[A-Za-z0-9_{}-]{1,32}:` with at most two digits. That excludes addresses and long ids.
std::vector<PrefixRow> NameablePrefixes(const PrefixReport& report);

}  // namespace norn
