#include "scenarios/testbed/nodes/durability_options.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/config/config.h"
#include "engine/config/table.h"
#include "net/module/simulated_options.h"

namespace norn::scenarios {
namespace {

using NamedValue = ServerOptions::value_type;

// No option of a node. Its value lists the options that ResolveRealDefaults has added, as name=value between commas.
constexpr std::string_view kResolvedMark = "defaults";

// Either asks for the real defaults with the value kRealDefaults, so the other can be set.
constexpr const char* kDerivedOptions[] = {"appendonly", "target-sync-replicas"};

bool HasOption(const ServerOptions& options, std::string_view name) {
  return std::ranges::count(options, name, &NamedValue::first) > 0;
}

std::string MarkOf(const NamedValue& option) { return option.first + '=' + option.second + ','; }

}  // namespace

void ResolveRealDefaults(bool is_cluster, bool mixes_releases, ServerOptions* drawn) {
  size_t asked = 0;
  for (const char* const name : kDerivedOptions)
    asked += std::erase(*drawn, NamedValue(name, kRealDefaults));
  if (asked == 0) return;
  config::Options options;
  if (!HasOption(*drawn, "save"))
    drawn->emplace_back("save", config::Format(*config::FindOption("save"), options));
  options.cluster_enabled = is_cluster;
  for (const auto& [name, value] : *drawn) net::SetOption(name, value, options).IgnoreError();
  config::Settle(options);
  std::string mark = ",";
  for (const char* const name : kDerivedOptions) {
    if (mixes_releases || HasOption(*drawn, name)) continue;
    mark += MarkOf(drawn->emplace_back(name, config::Format(*config::FindOption(name), options)));
  }
  drawn->emplace_back(kResolvedMark, mark);
}

bool RecoversUncleanly(const ServerOptions& drawn) {
  const auto option = std::ranges::find(drawn, "sync-unclean-recovery", &NamedValue::first);
  return option == drawn.end() ? HasOption(drawn, kResolvedMark) : option->second == "yes";
}

bool LeavesLogToRelease(const ServerOptions& drawn) {
  return HasOption(drawn, kResolvedMark) && !HasOption(drawn, "appendonly");
}

ServerOptions OptionsOfProcess(ServerOptions drawn) {
  const auto found = std::ranges::find(drawn, kResolvedMark, &NamedValue::first);
  if (found == drawn.end()) {
    ServerOptions off = {
        {"appendonly", "no"}, {"target-sync-replicas", "0"}, {"sync-unclean-recovery", "no"}};
    std::erase_if(off, [&](const NamedValue& option) { return HasOption(drawn, option.first); });
    drawn.insert(drawn.begin(), off.begin(), off.end());
    return drawn;
  }
  const std::string mark = found->second;
  drawn.erase(found);
  std::erase_if(drawn, [&](const NamedValue& option) {
    return mark.find(',' + MarkOf(option)) != std::string::npos;
  });
  return drawn;
}

}  // namespace norn::scenarios
