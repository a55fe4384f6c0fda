#pragma once
// How a node is configured in a simulation. Compiled with the headers of each release (engine_module.cc).

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/config/config.h"
#include "engine/config/table.h"
#include "engine/config/words.h"
#include "engine/env/env.h"

namespace norn::net {

inline constexpr int kSimulatedPort = 6379;

// `value` as in a file.
inline absl::Status SetOption(const std::string& name, const std::string& value,
                              config::Options& options) {
  const config::Row* row = config::FindOption(name);
  if (row == nullptr) return absl::InvalidArgumentError("no such option: " + name);
  const bool several = (row->flags & config::kMulti) != 0 && !value.empty();
  const std::vector<std::string> words =
      several ? config::SplitAtBlanks(value) : std::vector<std::string>{value};
  const config::Reason reason = config::Assign(*row, words, options);
  if (reason.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format("{} = {}: {}", name, value, reason));
}

// What every simulated node has, before the options of its scenario.
inline absl::Status SetSimulatedDefaults(config::Options& options) {
  constexpr std::pair<const char*, const char*> kAlways[] = {
      {"protected-mode", "no"},  // clients are on other hosts
      {"bind", "*"},
      {"save", ""},
      {"enable-debug-command", "yes"},  // DEBUG DIGEST
      // Connections on different threads meet more races. Stories that want them to move say so.
      {"io-threads-always-active", "yes"},
      // Threads meet at few shards more often than at many, and a seed spends less on visiting them.
      {"shards-per-thread", "4"},
  };
  for (const auto& [name, value] : kAlways) {
    if (absl::Status s = SetOption(name, value, options); !s.ok()) return s;
  }
  return absl::OkStatus();
}

// After them.
inline void SettleSimulated(env::Env& env, config::Options& options) {
  options.threads = static_cast<int64_t>(env.executor().Count());
  if (options.tls_port == kSimulatedPort) options.port = 0;
  config::Settle(options);
}

}  // namespace norn::net
