#pragma once
// What of a valkey.conf the simulated nodes get: the options that bear on failovers. No value of another option is shown, so no secret
// reaches a report or a scenario file. An option that the file does not set has the value that the real server would give it.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/config/file.h"

namespace norn::scenarios {

enum class OptionSource : uint8_t {
  kFile,    // norn derives some defaults from the other options (config::Settle)
  kBundle,  // the values of running nodes: an option that is missing has its row's default
};

struct SiteOptions {
  // By the name of their row: those that differ from the default, and always appendonly, cluster-node-timeout, save and, for norn,
  // target-sync-replicas.
  std::map<std::string, std::string> simulated;
  std::map<std::string, std::vector<std::string>> left_out;  // names, by the reason
  std::vector<std::string> notes;

  // What the options say about the deployment.
  bool standalone = false;    // the file has no sign of a cluster
  bool holds_data = true;     // false: they are those of a witness or an endpoint-only node
  size_t elastic_shards = 0;  // the minimum; 0: the cluster is not elastic
  size_t elastic_replicas = 0;

  // All options of the real norn node, from which its defaults follow. They include secrets. Nullopt: no default follows from others.
  std::optional<config::Options> of_norn;
  OptionSource source = OptionSource::kFile;

  // Acts as a further line of the file, so defaults may change too. Requires: a valid value of a simulated option.
  void Set(const std::string& name, const std::string& value);
  // Tells whether the option is unset, and norn has derived its value from others. Requires: there is such an option.
  bool IsDerived(std::string_view name) const;
  // Also of one that has its default. Requires: there is such an option.
  std::string ValueOf(const std::string& name) const;
  bool single_shard() const { return ValueOf("cluster-single-shard") == "yes"; }
};

// Reads the file, if there is one, as norn-server does in a cluster, and then `settings`, each NAME=VALUE.
// InvalidArgument: where and why; the line itself is not shown.
absl::StatusOr<SiteOptions> ReadSiteOptions(const std::string& file,
                                            const std::vector<std::string>& settings,
                                            const config::FileAccess& files,
                                            OptionSource source = OptionSource::kFile);

// Gives unset options Valkey's defaults, and leaves out those that only norn has.
SiteOptions OptionsOfValkey(SiteOptions options);

}  // namespace norn::scenarios
