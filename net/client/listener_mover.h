#pragma once
// ListenerMover: moves subscribers and tracking clients from one thread to others.
//
// Publishers and writers post messages to the thread of such a client. So the client moves while no
// message is on its way, and none can be sent:
//
//   1. The mover takes every lock, which stops the messages of this node's commands.
//   2. Thread 0 begins to hold the messages of other nodes. Its answer arrives behind all messages
//      that were posted earlier (O1 of engine/env/executor.h).
//   3. The clients leave the tables of this thread, and enter those of their new thread.
//   4. Thread 0 releases its messages, and the mover releases the locks.
//
// Commands wait for about three round trips between threads, so clients move in groups.
//
// Used only on its own thread.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "engine/node/node.h"
#include "engine/pubsub/pubsub.h"
#include "net/client/connection.h"

namespace norn::net {

class ListenerMover {
 public:
  // The owner of the connections.
  class Host {
   public:
    // Gives up a connection of this thread whose move has begun.
    virtual std::unique_ptr<Connection> Release(Connection& connection) = 0;
    // Ends its move. Called on the thread session().executor.
    virtual void Receive(std::unique_ptr<Connection> connection) = 0;

   protected:
    ~Host() = default;
  };

  // The arguments must outlive this object.
  ListenerMover(Node& node, ExecutorState& state, Host& host)
      : node_(node), state_(state), host_(host) {}

  // Moves a connection that has no fiber to thread `to` soon, or else calls its CancelMove. Never
  // parks.
  void Add(Connection& connection, uint32_t to);

 private:
  struct Departure {
    std::unique_ptr<Connection> connection;
    std::vector<PubSub::MovedSubscription> subscriptions;
  };

  // Moves some of the clients that wait for one thread.
  void MoveGroup();
  // The two halves of step 3. Arrive runs on thread `to`. Neither parks.
  std::vector<Departure> Depart(uint32_t to);
  void Arrive(uint32_t to, std::vector<Departure>& group);

  Node& node_;
  ExecutorState& state_;
  Host& host_;
  std::map<uint32_t, std::deque<Connection*>> waiting_;  // by new thread; no queue is empty
  bool has_fiber_ = false;
  Instant refuses_until_ = Instant::Past();  // after a group in which no client could leave
};

}  // namespace norn::net
