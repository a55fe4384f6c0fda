#include "scenarios/testbed/spec/release_names.h"

#include <absl/strings/str_split.h>

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/base/number.h"

namespace norn::scenarios {
namespace {

// Empty: the name is no version.
std::vector<uint64_t> VersionNumbers(std::string_view name) {
  const std::vector<std::string> parts = absl::StrSplit(std::string(name), '.');
  std::vector<uint64_t> numbers;
  for (const std::string& part : parts) {
    const std::optional<uint64_t> number = ParseUint64(part);
    if (!number) return {};
    numbers.push_back(*number);
  }
  return numbers;
}

}  // namespace

std::string_view ResolveRelease(std::string_view name) {
  return name == "last" ? kLastRelease : name;
}

std::set<std::string> ReleasesOf(const Scenario& scenario) {
  std::set<std::string> names;
  if (scenario.upgrade.enabled()) names = {scenario.upgrade.from, scenario.upgrade.to};
  for (const OptionChoice& option : scenario.node.options) {
    if (option.name != "release") continue;
    for (const std::string& value : option.values)
      names.merge(std::set<std::string>(absl::StrSplit(value, ' ', absl::SkipEmpty())));
  }
  std::set<std::string> resolved;
  for (const std::string& name : names) resolved.emplace(ResolveRelease(name));
  return resolved;
}

bool IsReleaseBefore(std::string_view name, std::string_view version) {
  const std::vector<uint64_t> numbers = VersionNumbers(name);
  return !numbers.empty() && numbers < VersionNumbers(version);
}

}  // namespace norn::scenarios
