#pragma once
// Decides from a user's files and flags which deployment `whatif` plays.
//
//   D1  It is the one that they describe, or they are refused. Only a Sentinel set becomes another: the shard that would replace it.
//   D2  What they leave open is assumed so that it causes no outage by itself, and a note names the assumption.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "scenarios/tools/whatif/site.h"
#include "scenarios/tools/whatif/site_options.h"

namespace norn::scenarios {

// The flags of `whatif`, by their names.
struct DeploymentFlags {
  std::vector<std::string> config = {};
  std::vector<std::string> set = {};
  std::string nodes = {};
  std::string bundle = {};
  std::string primary = {};
  std::string server = "norn";
  std::string clients = {};
  std::optional<size_t> shards = {};
  std::optional<size_t> replicas = {};
  std::optional<size_t> witnesses = {};
  size_t endpoints = 0;
  std::optional<size_t> zones = {};
  std::vector<std::string> zone = {};
  std::vector<std::string> witness = {};
  std::vector<std::string> endpoint = {};
  std::vector<std::string> spare = {};
};

struct Deployment {
  Site site;
  SiteOptions options;
};

// Reads each file once, so it may be a pipe. InvalidArgument: what is wrong or unclear, and the flag that settles it.
absl::StatusOr<Deployment> ReadDeployment(const DeploymentFlags& flags,
                                          const config::FileAccess& files);

// Returns the roles of the nodes without slots, by id, from the status.json of a bundle.
absl::StatusOr<SlotlessRoles> RolesOfStatus(std::string_view bytes);

}  // namespace norn::scenarios
