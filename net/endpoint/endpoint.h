#pragma once
// Endpoint: a node's hubs, and the fiber on executor 0 that keeps their map up to date. It sleeps until the node has an endpoint port or
// another node's endpoint connects.

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/cluster/flight/recorded_member.h"
#include "net/endpoint/hub.h"

namespace norn::net::endpoint {

class Endpoint {
 public:
  // `member` is executor 0's, and outlives it.
  Endpoint(const Surroundings& around, const cluster::RecordedMember& member);

  std::span<const std::unique_ptr<Hub>> hubs() const { return hubs_; }
  Hub& hub(uint32_t executor) const { return *hubs_[executor]; }

  // Starts it if need be, and parks until this executor's hub has a map. Any executor.
  Hub& AwaitHub();
  // Any executor; never parks.
  void DropLinks();

 private:
  // ---- executor 0 ----
  void Start();
  [[noreturn]] void KeepMap();
  void Update(OwnerStatus* own);

  const Surroundings around_;
  const cluster::RecordedMember& member_;
  std::vector<std::unique_ptr<Hub>> hubs_;
  bool started_ = false;
  std::string history_;  // the replication id, as of the last Update
};

}  // namespace norn::net::endpoint
