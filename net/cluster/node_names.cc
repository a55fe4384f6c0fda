#include "net/cluster/node_names.h"

#include "engine/base/number.h"

namespace norn::net {

std::optional<NumberedName> ParseNumberedName(std::string_view name) {
  const size_t dash = name.rfind('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const std::optional<uint64_t> number = ParseUint64(name.substr(dash + 1));
  if (!number || *number >= kNumberedNamesMax) return std::nullopt;
  return NumberedName{name.substr(0, dash), static_cast<uint32_t>(*number)};
}

// Nodes of one machine may share a host name, so only a numbered one counts.
std::string StableNameOf(const cluster::ClusterNode& node) {
  if (!node.told.human_name.empty()) return node.told.human_name;
  std::string label = node.told.hostname.substr(0, node.told.hostname.find('.'));
  return ParseNumberedName(label) ? label : "";
}

}  // namespace norn::net
