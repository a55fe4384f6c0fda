#pragma once
// ConnectionSet: holds the connections of one thread, and serves those that ask for a fiber
// (connection_lifecycle.h) on worker fibers.
//
//   Serve -> Connection::Run -> kNoFiber -> AssignFiber -> RequestBatch -> Connection::Run ...
//                            -> kMoving  -> Receive on the new thread -> AssignFiber -> ...
//                            -> kClosed  -> the connection is destroyed
//
// One worker serves one connection after another, so its stack stays in the cache. A connection
// that parks keeps that worker for itself.
//
//   S1  While connections wait behind a step that may park, another worker is about to run. Only a
//       lack of memory for its stack delays it.
//
// Used only on its own thread.

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/fiber/wait_queue.h"
#include "engine/node/node.h"
#include "net/client/connection.h"
#include "net/client/listener_mover.h"
#include "net/client/request_batch.h"

namespace norn::net {

class ConnectionSet final : private ConnectionOwner, private ListenerMover::Host {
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

  // Serves a new client on the calling fiber, until its connection is closed, gives up the fiber or
  // moves. When the connection is closed, a client that is not forwarded is released in NodeClients
  // and in the Balancer. Parks.
  void Serve(std::unique_ptr<Connection> connection) { Run(Keep(std::move(connection))); }

  // Parks until the node stops, and then destroys the connections without a fiber while the objects
  // that they refer to still exist. Meanwhile this function wakes the connections whose suspended
  // commands are due, and polls the gate. Must run on a fiber that is older than the fibers of all
  // clients.
  void KeepUntilTheEnd();

 private:
  // The state that fibers use while they unwind, which may be after this object has been destroyed.
  struct Shared {
    explicit Shared(env::Executor& executor) : idle_workers(executor) {}
    // An element is null while Connection::Run has its connection.
    std::list<std::unique_ptr<Connection>> connections;
    WaitQueue idle_workers;
  };

  Connection& Keep(std::unique_ptr<Connection> connection);
  // Calls Connection::Run, and acts on its outcome. Parks.
  void Run(Connection& connection);

  // ---- workers ----
  // Makes sure that `count` workers are about to run. Never parks.
  void CallWorkers(size_t count);
  // Returns false if there is no memory for a stack.
  bool SpawnWorker();
  // The body of a worker.
  void Work();
  void ServeBatch();

  using TimerKey = std::pair<Instant, uint64_t>;  // the due time and the client's id
  static TimerKey TimerOf(Connection& connection) {
    return {connection.wake_at(), connection.session().id.value};
  }
  void StartTimer(Connection& connection);
  // Makes KeepUntilTheEnd run no later than `at`.
  void WakeTimerFiberBy(Instant at);

  // ConnectionOwner
  void AssignFiber(Connection& connection) override;
  void MoveListener(Connection& connection, uint32_t to) override { mover_.Add(connection, to); }
  void ServeFrames(env::Stream& stream, const Session& link, std::string_view first) override {
    endpoint_.serve_frames(stream, link, first);
  }
  // ListenerMover::Host
  std::unique_ptr<Connection> Release(Connection& connection) override;
  void Receive(std::unique_ptr<Connection> connection) override;

  Node& node_;
  ExecutorState& state_;
  WorkAreaPool& pool_;
  const std::vector<ConnectionSet*>& all_;
  EndpointParts endpoint_;
  const std::shared_ptr<Shared> shared_ = std::make_shared<Shared>(state_.env.executor());
  RequestBatch batch_{node_, state_, gate()};
  ListenerMover mover_{node_, state_, *this};
  size_t called_workers_ = 0;  // spawned or woken, and not yet running
  size_t idle_worker_count_ = 0;
  bool worker_yields_ = false;              // a worker has ended its turn, and will go on
  std::map<TimerKey, Connection*> timers_;  // connections with a suspended command
  std::optional<env::FiberId> timer_fiber_;
  Instant timer_fiber_wakes_at_ = Instant::Never();
};

}  // namespace norn::net
