#pragma once
// The form in which `serve` offers its nodes.

#include <cstddef>
#include <cstdint>

namespace norn::scenarios {

// What clients are offered.
enum class Offer : uint8_t {
  kCluster,
  kSingle,    // one server that is in no cluster
  kEndpoint,  // each node has a second port, on which it serves the whole cluster
  kSentinel,  // one shard; each node has a second port, on which it answers as a Sentinel
};

struct ServedForm {
  Offer offer = Offer::kCluster;
  bool stepped = false;      // time moves only by Step and by orders
  bool tells_zones = false;  // nodes have availability-zone

  size_t ports_of_node() const {
    return offer == Offer::kEndpoint || offer == Offer::kSentinel ? 2 : 1;
  }
};

}  // namespace norn::scenarios
