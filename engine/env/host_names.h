#pragma once
// What a network tells about the host names that its Listen takes in place of IP addresses. A simulator's Listen takes none, so this
// stands beside env::Network.

#include <string>
#include <string_view>

#include "engine/env/network.h"

namespace norn::env {

class HostNames {
 public:
  // Returns null if `network` has none.
  static HostNames* Of(Network& network) { return dynamic_cast<HostNames*>(&network); }

  // Returns "IP:PORT" for a "NAME:PORT" that Listen takes, and any other address unchanged. Never parks.
  virtual std::string NumericAddress(std::string_view address) = 0;

 protected:
  ~HostNames() = default;
};

}  // namespace norn::env
