#pragma once
// The cluster that a user asks about: its shards, and the host and zone of each node. From three numbers, or from CLUSTER NODES.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "scenarios/testbed/spec/shard_zones.h"

namespace norn::scenarios {

// The time of a run grows with the square of this.
inline constexpr size_t kSiteNodesMax = 120;
inline constexpr size_t kSiteReplicasMax = 5;

struct SiteNode {
  std::string name;  // for people: "10.0.1.7:6379"
  std::string host;  // nodes of one host fall silent together
  std::string zone;
  LayoutRole role = LayoutRole::kData;
};

struct Site {
  using Shard = std::vector<SiteNode>;  // its primary first

  std::vector<Shard> shards;
  std::vector<SiteNode> others;    // witnesses and endpoint-only nodes
  std::vector<std::string> notes;  // what was assumed, or left out
  // The names of the listed nodes without slots whose role no input tells.
  std::vector<std::string> unknown;
  std::string replaces;  // the user's deployment, if this is the shard that would replace it
  bool zones_assumed = false;
  bool endpoint_clients = false;  // false: they use the normal ports

  // As the simulator numbers them: primaries, then the replicas of one shard after another, then the others.
  std::vector<SiteNode> Nodes() const;
  // In the order in which Nodes() has them first.
  std::vector<std::string> Zones() const;
  size_t Count(LayoutRole role) const;
};

// Each node on its own host, and those of a shard in different zones as long as there are any.
// InvalidArgument: too many nodes.
absl::StatusOr<Site> SpreadSite(size_t shards, size_t replicas, size_t zones,
                                const std::vector<LayoutRole>& others = {});

// Nodes whose address or hostname matches the glob lie in that zone.
struct ZoneRule {
  std::string zone;
  std::string glob;
};

// Gives each node the zone of the first rule that matches its host or name. If no node has a zone then, spreads the hosts over `zones`.
// InvalidArgument: too many nodes, or only some have a zone.
absl::StatusOr<Site> WithZones(Site site, const std::vector<ZoneRule>& rules, size_t zones);

// The node at that address, without a zone. One on loopback gets a host of its own.
SiteNode SiteNodeAt(const std::string& ip, uint16_t port);

// What the listed nodes without slots are. A role of nullopt is a spare node, which is left out.
struct SlotlessRoles {
  struct Rule {
    std::string glob;  // of a node's id, address or hostname
    std::optional<LayoutRole> role;
    bool must_match = false;
  };
  std::vector<Rule> rules;  // the first that matches counts
  std::optional<LayoutRole> otherwise;
};

// Reads the reply to CLUSTER NODES, or a nodes.conf, as people save them. A node's zone is that of the first rule that matches, else the
// one in its line; if no node has one, hosts are spread over `zones`. InvalidArgument: the line, and what is wrong with it.
absl::StatusOr<Site> ListedSite(std::string_view bytes, const std::vector<ZoneRule>& rules,
                                size_t zones, const SlotlessRoles& roles = {});

}  // namespace norn::scenarios
