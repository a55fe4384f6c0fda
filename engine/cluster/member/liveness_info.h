#pragma once
// The lines of INFO that tell busy nodes from silent ones.

#include <string>

#include "engine/base/time.h"
#include "engine/cluster/member/member.h"

namespace norn::cluster {

// Returns the node timeout in force, and the other nodes that are busy or silent at `now`. A silent
// node has left a ping unanswered for half a timeout.
std::string LivenessInfo(const Member& member, Instant now);

}  // namespace norn::cluster
