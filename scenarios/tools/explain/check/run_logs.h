#pragma once
// The logs of a simulated run as a user would have them: as files, in the wording of some release, and incomplete.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "scenarios/tools/explain/check/true_run.h"
#include "scenarios/tools/explain/log_incident.h"

namespace norn::scenarios {

struct LogVariant {
  // Of the last two, norn 0.5 and the file of `run --log`, only the verdict on data is judged.
  enum class Release : uint8_t { kNorn, kRedis4, kValkey8, kValkey9, kNorn5, kRunLog };
  enum class Missing : uint8_t { kNothing, kNodes, kBeginnings, kEnds, kLines };
  static constexpr Release kReleases[] = {Release::kNorn,    Release::kRedis4, Release::kValkey8,
                                          Release::kValkey9, Release::kNorn5,  Release::kRunLog};

  Release release = Release::kNorn;
  Missing missing = Missing::kNothing;
  bool cluster_nodes = false;  // with what CLUSTER NODES answers at the end of the run

  // Returns a name that is also one for a folder: "redis4-no-ends".
  std::string Name() const;
};

class RunLogs {
 public:
  explicit RunLogs(const TrueRun& run);

  // Returns a file for each node that has lines left, named by its address: "10.0.0.1.log".
  std::vector<LogFile> Files(const LogVariant& variant, Prng& random) const;

 private:
  struct Log {
    std::string path;
    std::vector<std::string> lines;
  };

  std::map<LogVariant::Release, std::vector<Log>> logs_;
  std::string cluster_nodes_;
};

}  // namespace norn::scenarios
