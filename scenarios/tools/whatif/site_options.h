#pragma once
// What of a valkey.conf the simulated nodes get: the options that bear on failovers. No value of another option is kept, so no secret
// reaches a report or a scenario file.

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/config/file.h"

namespace norn::scenarios {

struct SiteOptions {
  // By the name of their row: those that differ from the default, and always `save` and cluster-node-timeout.
  std::map<std::string, std::string> simulated;
  std::map<std::string, std::vector<std::string>> left_out;  // names, by the reason
  std::vector<std::string> notes;

  // What the options say about the deployment.
  bool standalone = false;    // the file has no sign of a cluster
  bool holds_data = true;     // false: they are those of a witness or an endpoint-only node
  size_t elastic_shards = 0;  // the minimum; 0: the cluster is not elastic
  size_t elastic_replicas = 0;
  bool sets_node_timeout = false;

  // Also of one that has its default. Requires: there is such an option.
  std::string ValueOf(const std::string& name) const;
  bool single_shard() const { return ValueOf("cluster-single-shard") == "yes"; }
};

// Reads the file, if there is one, as norn-server does, and then `settings`, each NAME=VALUE.
// InvalidArgument: where and why; the line itself is not shown.
absl::StatusOr<SiteOptions> ReadSiteOptions(const std::string& file,
                                            const std::vector<std::string>& settings,
                                            const config::FileAccess& files);

// Leaves out the options that only norn has.
SiteOptions OptionsOfValkey(SiteOptions options);

}  // namespace norn::scenarios
