#pragma once
// The form in which `serve` offers its nodes.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/time.h"

namespace norn::scenarios {

// What clients are offered.
enum class Offer : uint8_t {
  kCluster,
  kSingle,    // one server that is in no cluster
  kEndpoint,  // each node has a second port, on which it serves the whole cluster
  kSentinel,  // one shard; each node has a second port, on which it answers as a Sentinel
  kShard,     // one shard, and one more port that leads to its primary, as a load balancer does
};

inline constexpr std::array<std::string_view, 5> kOfferNames = {"cluster", "single", "endpoint",
                                                                "sentinel", "shard"};
inline std::string_view OfferName(Offer offer) { return kOfferNames[static_cast<size_t>(offer)]; }

struct ServedForm {
  Offer offer = Offer::kCluster;
  bool stepped = false;                          // time moves only by Step and by orders
  bool tells_zones = false;                      // nodes have availability-zone
  bool real_clock = false;                       // stepped time also passes while clients are idle
  Duration fault_time = Duration::Millis(1500);  // of a late reply, an outage or a replica's lag

  // With a space before it; "": time runs by itself.
  const char* ClockFlag() const {
    return real_clock ? " --real-clock" : stepped ? " --stepped" : "";
  }
  size_t ports_of_node() const {
    return offer == Offer::kEndpoint || offer == Offer::kSentinel ? 2 : 1;
  }
  size_t PortCount(size_t nodes) const {
    return nodes * ports_of_node() + (offer == Offer::kShard ? 1 : 0);
  }
};

}  // namespace norn::scenarios
