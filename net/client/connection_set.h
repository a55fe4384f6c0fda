#pragma once
// ConnectionSet: owns the connections of one thread that have no fiber, and gives them a fiber when
// they ask for one (connection_lifecycle.h). A connection with a fiber is owned by that fiber.
//
//   Serve -> Connection::Run -> kNoFiber -> Keep -> AssignFiber -> a new fiber -> Serve
//                            -> kMoving  -> Keep on the new thread -> AssignFiber -> ...
//                            -> kClosed  -> the connection is destroyed
//
// Used only on its own thread.

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/node/node.h"
#include "net/client/connection.h"

namespace norn::net {

class ConnectionSet final : private ConnectionOwner {
 public:
  // `all` holds the set of each thread by its index, and must be complete before the first client
  // connects. The arguments must outlive this object.
  ConnectionSet(Node& node, ExecutorState& state, WorkAreaPool& pool,
                const std::vector<ConnectionSet*>& all)
      : ConnectionOwner(state), node_(node), state_(state), pool_(pool), all_(all) {}
  ConnectionSet(const ConnectionSet&) = delete;
  ConnectionSet& operator=(const ConnectionSet&) = delete;

  // The parts that a cluster node needs to serve the clients of its endpoint. Must be set before
  // the first client connects.
  struct EndpointParts {
    WorkAreaPool* pool = nullptr;  // work areas for the endpoint's clients
    std::function<void(env::Stream& stream, const Session& link, std::string_view first)>
        serve_frames;
  };
  void SetEndpoint(EndpointParts parts) { endpoint_ = std::move(parts); }

  // Serves a client on the calling fiber, until its connection is closed, gives up the fiber or
  // moves. When the connection is closed, a client that is not forwarded is released in
  // NodeClients. Parks.
  void Serve(std::unique_ptr<Connection> connection);

  // Parks until the node stops, and then destroys the connections without a fiber while the objects
  // that they refer to still exist. Meanwhile this function wakes the connections whose suspended
  // commands are due, and polls the gate. Must run on a fiber that is older than the fibers of all
  // clients.
  void KeepUntilTheEnd();

 private:
  // Spawns a fiber for the connection. Returns false if there is no memory for a stack.
  bool Start(Connection& connection);
  void StartQueued();
  bool AssignFiber(Connection& connection) override;
  void ServeFrames(env::Stream& stream, const Session& link, std::string_view first) override {
    endpoint_.serve_frames(stream, link, first);
  }
  Connection& Keep(std::unique_ptr<Connection> connection);
  using TimerKey = std::pair<Instant, uint64_t>;  // the due time and the client's id
  static TimerKey TimerOf(Connection& connection) {
    return {connection.wake_at(), connection.session().id.value};
  }
  void StartTimer(Connection& connection);

  Node& node_;
  ExecutorState& state_;
  WorkAreaPool& pool_;
  const std::vector<ConnectionSet*>& all_;
  EndpointParts endpoint_;
  using Connections = std::list<std::unique_ptr<Connection>>;
  const std::shared_ptr<Connections> fiberless_ = std::make_shared<Connections>();
  std::map<TimerKey, Connection*> timers_;  // connections with a suspended command
  std::optional<env::FiberId> timer_fiber_;
  Instant timer_fiber_wakes_at_ = Instant::Never();
  size_t starting_ = 0;             // spawned fibers that have not run yet
  std::deque<Connection*> queued_;  // connections that wait for starting_ to fall
};

}  // namespace norn::net
