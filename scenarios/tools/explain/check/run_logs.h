#pragma once
// The logs of a simulated run as a user would have them: as files, in the wording of some release, and incomplete.

#include <cstdint>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "scenarios/tools/explain/check/true_run.h"
#include "scenarios/tools/explain/log_incident.h"

namespace norn::scenarios {

struct LogVariant {
  enum class Release : uint8_t { kNorn, kRedis4, kValkey8, kValkey9 };
  enum class Missing : uint8_t { kNothing, kNodes, kBeginnings, kEnds, kLines };

  Release release = Release::kNorn;
  Missing missing = Missing::kNothing;
  bool cluster_nodes = false;  // with what CLUSTER NODES answers at the end of the run

  // Returns a name that is also one for a folder: "redis4-no-ends".
  std::string Name() const;
};

// Returns a file for each node that has lines left, named by its address: "10.0.0.1.log".
std::vector<LogFile> LogFilesOf(const TrueRun& run, const LogVariant& variant, Prng& random);

}  // namespace norn::scenarios
