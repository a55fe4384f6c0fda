#pragma once
// norn-server --claim-pod-count [options]: what each pod of an elastic cluster does at its start, for the chart's pre-upgrade hook.

#include <fmt/format.h>

#include <cstdio>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/status.h"
#include "net/services/elastic/kubernetes/kubernetes_provider.h"
#include "server/process/signals.h"
#include "server/tools/tool_node.h"

namespace norn::server {

// Takes the request off the front of `args`, if it is there.
inline bool TakeClaimRequest(std::vector<std::string>* args) {
  if (args->empty() || args->front() != "--claim-pod-count") return false;
  args->erase(args->begin());
  return true;
}

// Returns the exit code.
inline int RunClaimTool(const config::Config& config) {
  IgnoreNuisanceSignals();
  const auto claim = [&config](env::Env& env) -> absl::Status {
    const auto setup = net::elastic::KubernetesSetup::From(config.options);
    if (!setup.ok()) return setup.status();
    const Instant deadline = env.clock().Now() + Duration::Seconds(30);
    for (;;) {
      absl::Status status = net::elastic::ClaimSize(env, *setup, deadline);
      // Aborted: the StatefulSet has changed since it was read.
      if (!absl::IsAborted(status) || env.clock().Now() >= deadline) return status;
    }
  };
  return RunWithIdleNode(config, [&claim](Node& node) {
    const absl::Status status = claim(node.env());
    if (status.ok()) return 0;
    fmt::print(stderr, "norn-server: cannot claim the StatefulSet's number of pods: {}\n",
               MessageOf(status));
    return 1;
  });
}

}  // namespace norn::server
