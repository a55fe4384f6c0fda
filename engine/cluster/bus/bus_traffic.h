#pragma once
// How many bytes went over the bus, for CLUSTER INFO.

#include <cstdint>
#include <string_view>

#include "engine/base/check.h"
#include "engine/cluster/bus/bus_message.h"
#include "engine/cluster/bus/bus_wire.h"

namespace norn::cluster {

struct BusTraffic {
  struct Way {
    uint64_t bytes = 0;
    uint64_t pubsub_bytes = 0;

    // `message` is a whole one, or a frame of a login, which does not count.
    void Add(std::string_view message) {
      if (!message.starts_with(wire::kSignature)) return;
      CHECK(message.size() >= wire::kLightHeaderBytes);
      const auto number = wire::Load<uint16_t>(message, wire::kType);
      const BusType type{static_cast<uint16_t>(number & ~wire::kLightBit)};
      bytes += message.size();
      if (type == BusType::kPublish || type == BusType::kPublishShard) {
        pubsub_bytes += message.size();
      }
    }
  };

  Way sent;
  Way received;
};

}  // namespace norn::cluster
