#pragma once
// What INFO counts of one client, and of many.

#include <cstdint>
#include <map>
#include <string_view>

namespace norn {

struct ClientCounts {
  uint64_t memory_bytes_without_replicas() const { return memory_bytes - replica_memory_bytes; }

  uint64_t memory_bytes = 0;
  uint64_t replica_memory_bytes = 0;  // the replicas' part of that
  uint32_t connected = 0;
  uint32_t of_endpoint = 0;
  uint32_t endpoint_links = 0;
  uint32_t endpoint_streams = 0;
  uint32_t paused = 0;
  uint32_t blocked = 0;
  uint32_t watching = 0;
  uint32_t subscribed = 0;
  uint32_t polled = 0;  // ClientHandle::NeedsPolling
};

// Numbers of clients by Session::wait_reason.
using WaitingClients = std::map<std::string_view, uint64_t>;

// A client's part of its registry's totals, as it was last counted.
struct ClientTally {
  ClientCounts counts;
  bool outdated = false;
  uint64_t input_bytes = 0;
  uint64_t output_bytes = 0;
  const char* wait_reason = nullptr;
};

}  // namespace norn
