#include "scenarios/testbed/spec/story_options.h"

#include <algorithm>
#include <utility>

#include "engine/base/words.h"

namespace norn::scenarios {

bool IsPlaceOption(std::string_view name, std::string_view value) {
  // Each with the value that it has in a simulated node.
  constexpr std::pair<std::string_view, std::string_view> kPlaces[] = {
      {"port", "6379"},
      {"bind", "*"},
      {"cluster-port", "16379"},
      {"cluster-config-file", "nodes.conf"},
      {"cluster-announce-ip", ""},
      {"cluster-announce-client-ipv4", ""},
      {"cluster-announce-port", "6379"},
      {"cluster-announce-client-port", "6379"},
      {"cluster-announce-bus-port", "16379"},
      {"replica-announce-ip", ""},
      {"replica-announce-port", "6379"},
  };
  return std::ranges::any_of(kPlaces, [&](const auto& place) {
    return WordIs(name, place.first) && value != place.second && value != "0";
  });
}

std::vector<std::string> OptionsLeftOut(const Scenario& scenario) {
  std::vector<std::string> names;
  if (scenario.drill.enabled()) return names;
  for (const auto* options : {&scenario.node.options, &scenario.node.replica_options}) {
    for (const OptionChoice& option : *options) {
      const auto moves = [&](const std::string& value) {
        return IsPlaceOption(option.name, value);
      };
      if (std::ranges::any_of(option.values, moves)) names.push_back(option.name);
    }
  }
  return names;
}

}  // namespace norn::scenarios
