#include "engine/cluster/member/liveness_info.h"

#include <fmt/format.h>

#include <cstddef>
#include <string_view>
#include <vector>

namespace norn::cluster {

std::string LivenessInfo(const Member& member, Instant now) {
  constexpr size_t kListedMax = 32;
  const FailureDetector& detector = member.detector();
  const Duration timeout = member.options().topology.node_timeout;
  std::vector<std::string_view> listed;
  size_t busy = 0;
  size_t silent = 0;
  for (const auto& [id, node] : member.view().nodes()) {
    if (&node == &member.view().self()) continue;
    if (detector.IsBusy(id, now)) {
      if (++busy <= kListedMax) listed.push_back(id.view());
    } else if (detector.SilenceOf(id, now) > detector.PingInterval(node) + timeout / 2) {
      ++silent;
    }
  }
  return fmt::format(
      "cluster_node_timeout_milliseconds:{}\r\ncluster_silent_nodes:{}\r\n"
      "cluster_busy_nodes:{}\r\ncluster_busy_node_ids:{}\r\n",
      timeout.millis(), silent, busy, fmt::join(listed, ","));
}

}  // namespace norn::cluster
