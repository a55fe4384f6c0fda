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

void NodeBook::AddPlace(Place place) {
  const auto same = std::ranges::find_if(places_, [&place](const Place& known) {
    return known.node == place.node && known.address == place.address && known.host == place.host;
  });
  if (same == places_.end()) return places_.push_back(std::move(place));
  same->since_ns = std::min(same->since_ns, place.since_ns);
}

NodeBook::Place NodeBook::OfAddress(std::string_view address, int64_t at_ns) const {
  std::map<size_t, const Place*> exact, by_port;  // of each node, the earliest
  for (const Place& place : places_) {
    const std::string port = place.address.empty() ? ":6379" : place.address;
    const bool is_exact = place.address == address || place.host + port == address;
    // A log tells its node's port before its address. Where many hosts use the same port, that says nothing.
    const bool has_port =
        port.starts_with(':') && port != ":6379" && PortOf(port) == PortOf(address);
    if (!is_exact && !has_port) continue;
    const Place*& known = (is_exact ? exact : by_port)[place.node];
    if (known == nullptr || place.since_ns < known->since_ns) known = &place;
  }
  if (exact.empty()) return by_port.size() == 1 ? *by_port.begin()->second : Place();
  const Place* best = exact.begin()->second;
  for (const auto& [node, place] : exact) {
    const bool better = best->since_ns > at_ns
                            ? place->since_ns < best->since_ns
                            : place->since_ns > best->since_ns && place->since_ns <= at_ns;
    if (better) best = place;
  }
  return *best;
}

void NodeBook::Call(size_t node, std::string_view name) {
  Incident::Node& named = incident_.nodes[node];
  if (!name.empty() && (named.sources.empty() || named.unnamed)) named.name = std::string(name);
}

void NodeBook::MakeNamesUnique() {
  std::map<std::string, size_t> taken;
  for (Incident::Node& node : incident_.nodes) {
    const size_t before = taken[node.name]++;
    if (before > 0) node.name = fmt::format("{}-{}", node.name, before + 1);
  }
}

}  // namespace norn::scenarios
