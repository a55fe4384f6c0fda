#pragma once
// The secrets of a cluster, from the options or from the text of cluster-secret-file. No error repeats a secret.

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/config/options.h"

namespace norn::config {

// Returns none, one or two different secrets, the current one first. `file_bytes` is read only if the options name a file.
// InvalidArgument: the options contradict each other, or the file holds no valid secrets.
absl::StatusOr<std::vector<std::string>> ClusterSecrets(const Options& options,
                                                        std::string_view file_bytes);

}  // namespace norn::config
