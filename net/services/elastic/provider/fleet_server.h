#pragma once
// FleetServer: the serving side of `elastic-provider local`. It keeps the size of a numbered set of nodes, and lets the holders of the
// cluster's secret read and set it (fleet_protocol.h). Its owner decides whether a node is a process or a simulated machine.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/env/env.h"
#include "net/services/elastic/provider/provider.h"

namespace norn::net::elastic {

class FleetServer {
 public:
  struct Setup {
    std::string secret;  // cluster-secret
    std::string name;    // as Fleet::name
    uint32_t size = 0;   // at the start; `resize` is not called for it
    uint32_t size_max = kFleetSizeMax;
    // Sets the number of nodes to `size`, without waiting for them. It may park; calls never overlap. An error goes to the controller,
    // and leaves the size unchanged.
    std::function<absl::Status(uint32_t size)> resize;
    // May be empty. Returns the zone of a node; empty: unknown. Must not park.
    std::function<std::string(uint32_t number)> zone_of;
  };

  FleetServer(env::Env& env, Setup setup);
  // Stops. No call of `resize` may be under way; no other begins later.
  ~FleetServer();

  // Serves at `address` on fibers of the calling executor, on which all other calls are made too. Errors as of Network::Listen.
  absl::Status Start(std::string_view address);
  void Stop();

  // With the port that was chosen when 0 was asked for. Requires: started.
  std::string address() const;
  uint32_t size() const;
  // Changes the size as another party would, without calling `resize`.
  void SetSize(uint32_t size);

 private:
  struct State;
  const std::shared_ptr<State> state_;  // shared with the fibers
};

}  // namespace norn::net::elastic
