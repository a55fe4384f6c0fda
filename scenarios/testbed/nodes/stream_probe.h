#pragma once
// Reads a node's replication stream and data for resume_checker.h. Changes nothing, and never parks.

#include <cstdint>
#include <optional>
#include <string>

#include "scenarios/testbed/nodes/server.h"

namespace norn::net {
class NodeHost;
}  // namespace norn::net

namespace norn::scenarios {

// As the methods of Server: stream_state, StreamBytes, DataDigest, DigestsOfSlots.
std::optional<StreamState> StreamStateOf(net::NodeHost& host);
std::string BacklogBytesOf(net::NodeHost& host, int64_t begin, int64_t end);
std::optional<uint64_t> DataDigestOf(net::NodeHost& host, uint64_t bytes_max);
KeyDigests DigestsOfSlotsOf(net::NodeHost& host, const cluster::SlotSet& slots);

}  // namespace norn::scenarios
