#pragma once
// Finds the primaries that accept writes and acknowledge none, because synchronous replication waits for a silent replica.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "engine/base/number.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

class CommitStalls {
 public:
  // Finds none in a drill, whose steps can change whether replies wait.
  CommitStalls(const Scenario& scenario, size_t nodes)
      : enabled_(scenario.cluster.enabled() && !scenario.drill.enabled()),
        commit_time_max_(kLocalTimeMax + Duration::Nanos(scenario.network.latency_ns.high +
                                                         scenario.network.jitter_ns.high) *
                                             4),
        waits_(nodes) {}

  // Returns since when a write has waited there without any commit, once that is longer than a commit takes. Call it often.
  std::optional<Instant> StalledSince(size_t node, const ServerHost& host, Instant now) {
    const std::optional<InnerState> state =
        enabled_ && host.TakesWrites() ? host.inner() : std::nullopt;
    std::optional<Wait>& wait = waits_[node];
    if (!state || !state->leads || state->last_write <= state->acknowledged || !RepliesWait(host) ||
        !host.view()->self().owns_slots()) {
      wait.reset();
      return std::nullopt;
    }
    if (!wait || wait->committed != state->acknowledged) wait = Wait{state->acknowledged, now};
    return now - wait->since > commit_time_max_ ? std::optional(wait->since) : std::nullopt;
  }

  // With durability-max-lag, a primary answers before the commit.
  static bool RepliesWait(const ServerHost& host) {
    return ParseInt64(host.Option("durability-max-lag")).value_or(0) == 0;
  }

 private:
  // What a commit may take beside two round trips.
  static constexpr Duration kLocalTimeMax = Duration::Millis(100);

  struct Wait {
    int64_t committed;
    Instant since;
  };

  const bool enabled_;
  const Duration commit_time_max_;
  std::vector<std::optional<Wait>> waits_;  // by node
};

}  // namespace norn::scenarios
