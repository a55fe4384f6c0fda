#pragma once
// maxmemory-clients: when the buffers of all clients together reach that limit, the largest clients are closed until the rest fits.
//
//   connections --Count--> their executor's sum --post, when it changed by much--> executor 0 --over the limit--> looks at all
//
// Replicas are no clients here. Those that said CLIENT NO-EVICT count and stay.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "engine/config/options.h"
#include "engine/session/client_registry.h"

namespace norn {

class Node;

// Bytes; UINT64_MAX: no limit. Valkey: a limit below 128 KiB would leave nobody to lift it.
uint64_t ClientMemoryLimit(const config::Options& options);

enum class ReplicaBuffers : uint8_t { kCount, kLeaveOut };
// Measures the buffers of the calling executor's clients.
uint64_t ClientMemoryBytes(ClientRegistry& clients, ReplicaBuffers replicas);

class ClientMemory {
 public:
  ClientMemory(Node& node, size_t executors);

  // A client of the calling executor takes so much more than when it was counted before. Never parks.
  void Count(int64_t more_bytes);

  // Looks now: the limit may have changed. Executor 0; never parks.
  void Check();

 private:
  struct Share {  // an executor's own
    int64_t bytes = 0;
    int64_t told = 0;
  };

  void Evict();

  Node& node_;
  std::vector<Share> shares_;

  // ---- executor 0's own ----
  std::vector<int64_t> told_;
  bool evicting_ = false;
};

}  // namespace norn
