#pragma once
// The cluster that a user asks about: its shards, and the host and zone of each node. From three numbers, or from CLUSTER NODES.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace norn::scenarios {

// The time of a run grows with the square of this.
inline constexpr size_t kSiteNodesMax = 120;
inline constexpr size_t kSiteReplicasMax = 5;

struct SiteNode {
  std::string name;  // for people: "10.0.1.7:6379"
  std::string host;  // nodes of one host fall silent together
  std::string zone;
};

struct Site {
  using Shard = std::vector<SiteNode>;  // its primary first

  std::vector<Shard> shards;
  std::vector<std::string> notes;  // what was assumed, or left out

  // As the simulator numbers them: primaries, then the replicas of one shard after another.
  std::vector<SiteNode> Nodes() const;
  // In the order in which Nodes() has them first.
  std::vector<std::string> Zones() const;
};

// Each node on its own host, and those of a shard in different zones as long as there are any.
// InvalidArgument: too many nodes.
absl::StatusOr<Site> SpreadSite(size_t shards, size_t replicas, size_t zones);

// Nodes whose address or hostname matches the glob lie in that zone.
struct ZoneRule {
  std::string zone;
  std::string glob;
};

// Reads the reply to CLUSTER NODES, or a nodes.conf, as people save them. A node's zone is that of the first rule that matches, else the
// one in its line; if no node has one, hosts are spread over `zones`. InvalidArgument: the line, and what is wrong with it.
absl::StatusOr<Site> ListedSite(std::string_view bytes, const std::vector<ZoneRule>& rules,
                                size_t zones);

// What the site cannot survive, whatever its options are; a sentence each. `all_vote`: replicas vote too, as in norn.
std::vector<std::string> SiteWarnings(const Site& site, bool all_vote = true);
// Likewise, the failures after which Valkey and Redis cannot elect a primary.
std::vector<std::string> ValkeyWarnings(const Site& site);

}  // namespace norn::scenarios
