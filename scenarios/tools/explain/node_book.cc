#include "scenarios/tools/explain/node_book.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace norn::scenarios {
namespace {

constexpr size_t kShortIdChars = 8;

std::string_view PortOf(std::string_view address) {
  const size_t colon = address.rfind(':');
  return colon == std::string_view::npos ? "" : address.substr(colon + 1);
}

}  // namespace

size_t NodeBook::Add(std::string name, std::string id) {
  const size_t index = incident_.nodes.size();
  if (!id.empty()) by_id_[id] = index;
  incident_.nodes.push_back({.name = std::move(name), .id = std::move(id)});
  return index;
}

size_t NodeBook::OfId(std::string_view id) {
  const auto known = by_id_.find(std::string(id));
  if (known != by_id_.end()) return known->second;
  return Add(std::string(id.substr(0, kShortIdChars)), std::string(id));
}

size_t NodeBook::OfAddress(std::string_view address) const {
  size_t by_port = Incident::kNoNode;
  size_t ports = 0;
  for (size_t i = 0; i < incident_.nodes.size(); ++i) {
    const std::string& known = incident_.nodes[i].address;
    if (known == address) return i;
    // A file that is named by the address of its host.
    const std::string port = known.empty() ? ":6379" : known;
    if (incident_.nodes[i].name + port == address) return i;
    if (!known.starts_with(':') || PortOf(known) != PortOf(address) || known == ":6379") continue;
    by_port = i;
    ++ports;
  }
  // A log tells its node's port before its address. Where many hosts use the same port, that says nothing.
  return ports == 1 ? by_port : Incident::kNoNode;
}

void NodeBook::Call(size_t node, std::string_view name) {
  Incident::Node& named = incident_.nodes[node];
  if (!name.empty() && named.sources.empty()) named.name = std::string(name);
}

void NodeBook::MakeNamesUnique() {
  std::map<std::string, size_t> taken;
  for (Incident::Node& node : incident_.nodes) {
    const size_t before = taken[node.name]++;
    if (before > 0) node.name = fmt::format("{} ({})", node.name, before + 1);
  }
}

}  // namespace norn::scenarios
