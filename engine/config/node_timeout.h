#pragma once
// The two defaults of cluster-node-timeout. Unless the option is set, it is short where norn forms
// the deployment itself, and Valkey's elsewhere.

#include <algorithm>
#include <cstdint>

#include "engine/base/time.h"
#include "engine/config/options.h"

namespace norn::config {

inline constexpr int64_t kLongNodeTimeoutMs = 15000;
inline constexpr int64_t kShortNodeTimeoutMs = 2000;

inline bool IsNodeTimeoutSet(const Options& options) {
  return options.cluster_node_timeout != options.cluster_node_timeout_derived.value;
}

inline bool HasShortNodeTimeout(const Options& options) {
  return !IsNodeTimeoutSet(options) &&
         (options.cluster_single_shard || options.elastic_shards.on());
}

// Returns the configured timeout, or else Valkey's default. Waits that only limit how long clients
// and transfers hang use this, because a shorter one would fail them at every busy node.
inline Duration LongNodeTimeout(const Options& options) {
  constexpr int64_t kTimeoutMaxMs = int64_t{1} << 30;
  return Duration::Millis(IsNodeTimeoutSet(options)
                              ? std::min(options.cluster_node_timeout, kTimeoutMaxMs)
                              : kLongNodeTimeoutMs);
}

}  // namespace norn::config
