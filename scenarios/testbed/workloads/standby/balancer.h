#pragma once
// Balancer: one TCP address before a shard's endpoints. It runs on the workload's machine, and gives each connection to a drawn target.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {

class Balancer {
 public:
  // Returns the addresses that pass the health check now.
  using Targets = std::function<std::vector<std::string>()>;
  // Returns the endpoints of those of the hosts that run.
  static Targets EndpointsOf(std::vector<const ServerHost*> hosts, std::string port);

  Balancer(Site& site, uint16_t port, Targets targets);
  ~Balancer();
  Balancer(const Balancer&) = delete;
  Balancer& operator=(const Balancer&) = delete;

  const std::string& ip() const { return ip_; }
  const std::string& port() const { return port_; }
  std::string address() const { return ip_ + ":" + port_; }

  // Both close all connections. While it is cut, new ones are closed at once.
  void SetTargets(Targets targets);
  void SetCut(bool is_cut);
  // While true, a connection that has sent PSYNC gets nothing from its target. Other connections work.
  void StallFeeds(bool stalls);

 private:
  struct State;

  const std::string ip_;
  const std::string port_;
  const std::shared_ptr<State> state_;  // its fibers may outlive this
};

}  // namespace norn::scenarios::workloads
