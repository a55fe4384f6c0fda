#pragma once
// EndpointDrain: takes a node's hubs through the phases of a planned stop (endpoint::StopPhase), and finds out what is still in flight.
//
//   D1  A command of this endpoint's clients that has taken effect is answered before the exit, unless the time limit expires.
//   D2  So is a command of another endpoint. What this node will not run is returned, so that the endpoint repeats it.
//   D3  A blocked pop that is cancelled gets no reply, as on one server. It keeps waiting if the stop is aborted.
//   D4  Each feed ends with a goodbye, so that the subscribers of other endpoints stay connected (H4 of push/feed_hub.h).
//
// Runs on executor 0.

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "engine/node/client_drain.h"
#include "net/endpoint/endpoint.h"

namespace norn::net {

class EndpointDrain final : public ClientDrain {
 public:
  // Both park.
  struct Ports {
    std::function<void(bool only_endpoint)> close;
    std::function<void()> reopen;
  };

  // The references must outlive this object.
  EndpointDrain(Node& node, endpoint::Endpoint& endpoint, Ports ports);

  void StopAccepting() override;
  size_t Poll() override { return PollIn(endpoint::StopPhase::kDraining); }
  size_t PollLast() override;
  void Close() override;
  void CallOff() override;

 private:
  // Runs `count` on every executor, whose hub has entered `phase`, and returns the sum.
  size_t SumIn(endpoint::StopPhase phase, const std::function<size_t(uint32_t executor)>& count);
  size_t PollIn(endpoint::StopPhase phase);
  // These three run on `executor`.
  size_t PollClients(uint32_t executor);
  size_t PollForwarded(uint32_t executor);
  bool HasAnsweredForwarded(uint32_t executor);
  void CloseClientsLater();
  void CloseClients();
  void FinishLinks();
  void FinishFeeds();

  Node& node_;
  endpoint::Endpoint& endpoint_;
  const Ports ports_;
  bool began_ = false;
  bool closes_clients_ = false;
  uint64_t calls_off_ = 0;
  // One entry per executor, used only by that executor: the forwarded sessions that have been busy since the first poll. Later requests
  // only read.
  std::vector<std::optional<std::vector<ClientId>>> busy_;
};

}  // namespace norn::net
