#pragma once
// How willingly the kernel ends this process when memory runs out (proc(5), oom_score_adj), by `oom-score-adj`: a primary may be
// worth more than a replica. There are no background processes here, so the third of `oom-score-adj-values` is not used.

#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <string>

#include "engine/config/options.h"

namespace norn::server {

class OomScore {
 public:
  explicit OomScore(std::string path = "/proc/self/oom_score_adj") : path_(std::move(path)) {}

  // After an error the score is as it was, and the next change of role tries again.
  absl::Status Start(const config::Options& options);
  // An error changes nothing: the kernel may refuse a lower value than it had to a process without privileges.
  absl::Status Apply(const config::Options& options);
  absl::Status SetReplica(bool replica);

 private:
  absl::Status Adjust();
  absl::Status Write(int64_t score) const;

  struct State {
    config::OomScoreAdj mode = config::OomScoreAdj::kNo;
    int64_t of_primary = 0;
    int64_t of_replica = 0;
    std::optional<int64_t> replaced;  // what it was, while it is changed
  };

  const std::string path_;
  State state_;
  bool replica_ = false;
};

}  // namespace norn::server
