#pragma once
// The names by which a provider knows its nodes.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/cluster/view/cluster_node.h"

namespace norn::net {

inline constexpr uint32_t kNumberedNamesMax = 4096;

// A name such as `shop-7`, in its parts.
struct NumberedName {
  std::string_view set;
  uint32_t number = 0;
};
std::optional<NumberedName> ParseNumberedName(std::string_view name);

// Returns the name that a node keeps when it loses its disk; empty: it has none.
std::string StableNameOf(const cluster::ClusterNode& node);

}  // namespace norn::net
