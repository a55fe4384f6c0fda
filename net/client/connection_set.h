#pragma once
// The connections of one executor, and which of them have a fiber. An active client has one, parked between its commands. A client
// that has been idle for a while has none, and so uses no stack: its stream posts a task when there is input.
//
//   Run -> idle for a while -> Rest -> input or EOF -> Attend -> Run
//
// A connection that moves to another executor arrives there as an idle connection with input. A connection with a blocked command
// also gives up its fiber, and gets one again when that command is due.
//
// Belongs to its executor.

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

class ConnectionSet final : private ConnectionKeeper {
 public:
  // `all` is indexed by executor, and must be complete before the first client connects. The arguments must outlive this object.
  ConnectionSet(Node& node, ExecutorState& state, WorkAreaPool& pool,
                const std::vector<ConnectionSet*>& all)
      : ConnectionKeeper(state), node_(node), state_(state), pool_(pool), all_(all) {}
  ConnectionSet(const ConnectionSet&) = delete;
  ConnectionSet& operator=(const ConnectionSet&) = delete;

  // What a cluster node needs to serve endpoint clients as well. Set before the first client connects.
  struct EndpointParts {
    WorkAreaPool* pool = nullptr;  // for the endpoint's clients
    std::function<void(env::Stream& stream, const Session& link, std::string_view first)>
        serve_frames;
  };
  void SetEndpoint(EndpointParts parts) { endpoint_ = std::move(parts); }

  // Starts serving a client on the calling fiber. NodeClients releases the client at the end, unless it is forwarded. Parks.
  void Serve(std::unique_ptr<Connection> connection);

  // Parks until the node stops, then destroys the idle connections while the objects that they refer to still exist. Meanwhile it
  // wakes the connections whose blocked commands time out, and polls the gate.
  // Must run on a fiber that is older than those of all clients.
  void KeepUntilTheEnd();

 private:
  // Spawns its fiber. Returns false without memory for a stack.
  bool Start(Connection& connection);
  void StartQueued();
  bool Attend(Connection& connection) override;
  void ServeFrames(env::Stream& stream, const Session& link, std::string_view first) override {
    endpoint_.serve_frames(stream, link, first);
  }
  Connection& Keep(std::unique_ptr<Connection> connection);
  using TimerKey = std::pair<Instant, uint64_t>;  // with the client's id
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
  const std::shared_ptr<Connections> resting_ = std::make_shared<Connections>();
  std::map<TimerKey, Connection*> timers_;  // of idle connections
  std::optional<env::FiberId> timer_fiber_;
  Instant timer_fiber_wakes_at_ = Instant::Never();
  size_t starting_ = 0;             // fibers that have not run yet
  std::deque<Connection*> queued_;  // resting connections with input, behind those
};

}  // namespace norn::net
