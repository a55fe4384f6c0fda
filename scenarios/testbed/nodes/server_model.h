#pragma once
// Nodes that stand for what the simulator does not run: Valkey, and a dataset of gigabytes. Both are options beside those of the engine.
//
// Valkey. The engine follows Valkey's rules among nodes that are not norn, and with cluster-old-bus every node is such a one: only
// primaries with slots vote, failures are detected by timeout, replicas wait by rank, there is no lease, and SIGTERM hands nothing over.
// The model adds what else Valkey does:
//   V1  nodes.conf has nothing of norn, so a primary keeps its role whatever data it comes back with.
//   V2  After SIGTERM a primary pauses writes until its replicas' next acknowledgement, for up to a second. Only then does
//       `shutdown-on-sigterm failover` order a replica to take over.
//   V3  It answers on the cluster bus while it loads its data, so it is not replaced meanwhile.
//   V4  The node timeout starts about half a timeout after a node has died (valkey_bus_link.h).
//
// Data. The simulated keys stay few, and only the time is spent: for the load at each restart with persistence, for the snapshot at
// SIGTERM, and for each full sync after the cluster has formed. The time of that snapshot passes before the next start, or within the
// pause of V2 if a failover follows it.

#include <cstdint>
#include <string>
#include <string_view>

#include "scenarios/testbed/nodes/server.h"

namespace norn::scenarios {

inline constexpr std::string_view kServerOption = "simulated-server";    // "norn" or "valkey"
inline constexpr std::string_view kClientsOption = "simulated-clients";  // "cluster" or "endpoint"
inline constexpr std::string_view kDataSizeOption = "simulated-data-size";
inline constexpr std::string_view kBandwidthOption = "simulated-bandwidth";
inline constexpr std::string_view kLoadSpeedOption = "simulated-load-speed";

struct DataModel {
  uint64_t bytes = 0;                            // of each node
  uint64_t link_bytes_per_second = 125'000'000;  // of a full sync
  uint64_t load_bytes_per_second = 100'000'000;  // at which a node loads and saves

  Duration load_time() const { return TimeAt(load_bytes_per_second); }
  Duration full_sync_time() const { return TimeAt(link_bytes_per_second) + load_time(); }

 private:
  Duration TimeAt(uint64_t bytes_per_second) const;
};

inline bool IsModelOption(std::string_view name) { return name.starts_with("simulated-"); }
// InvalidArgument: no such option, or not a value of it.
absl::Status CheckModelOption(const std::string& name, const std::string& value);

// Makes the servers of `plain`, as models where their options ask for it.
ServerFactory WithModels(ServerFactory plain);

}  // namespace norn::scenarios
