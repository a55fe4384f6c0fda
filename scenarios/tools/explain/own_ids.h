#pragma once
// Which id a log's node has, where the line that says so was rotated away: who won epoch 7 is the one that others voted for in it.
// And ids that people shortened or replaced before they pasted a log: "56c8978f...", "node1".

#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/explain/log_source.h"

namespace norn::scenarios {

// Fills LogSource::id where the logs together leave one possibility.
void FindOwnIds(std::vector<LogSource>& sources, const std::vector<cluster::NodeLine>& nodes);

// Returns 40 characters that stand for such an id in a line of CLUSTER NODES. Other words stay as they are.
std::string PaddedId(std::string_view word);

// Gives each node one id in all sources: a short id becomes the only longer one that begins with it.
void ExpandShortIds(std::vector<LogSource>& sources, const std::vector<cluster::NodeLine>& nodes);

// Gives a node that was reset its later id in the lines before that, so that it is one node.
void ReplaceFormerIds(std::vector<LogSource>& sources);

}  // namespace norn::scenarios
