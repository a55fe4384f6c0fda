#pragma once
// RequestBatch: orders the work for the connections of one thread that have asked for a fiber.
//
// Short requests of several clients are served in phases, so that the code of each phase stays in
// the processor's caches. Requests of one simple command run as one wave, which takes the locks,
// prefetches the keys and writes to the journal once for all of them.
//
//   ready -- read --> parsed -- run in the wave, or alone --> answered -- send the reply
//                                   |                           ^    ^
//                                   +--> unlogged --------------+    |   one wait for the AOF
//                                            +--> uncommitted -------+   one wait for the commit
//
// A connection whose requests do not suit batches leaves `parsed` unread, and is served by itself.
// Every call of Step does one piece of that work, and may park in it. Another fiber then goes on
// with the rest (connection_set.h).
//
//   B1  A connection is in at most one queue, and in none while a step works on it.
//   B2  A connection holds no lock between two steps.
//   B3  Replies that are ready leave before the next request runs, if a step has parked or the turn
//       has lasted for a millisecond.
//
// Used only on its own thread.

#include <cstddef>
#include <memory>

#include "absl/container/inlined_vector.h"
#include "engine/exec/dispatcher.h"
#include "engine/node/node.h"
#include "net/client/connection.h"

namespace norn::net {

class RequestBatch {
 public:
  // The arguments must outlive this object.
  RequestBatch(Node& node, ExecutorState& state, RequestGate& gate)
      : node_(node), state_(state), gate_(gate) {}

  // Adds a connection that has no fiber and has asked for one. Never parks.
  void Add(Connection& connection) { Push(ready_, connection); }
  // Returns the number of connections that wait for a step.
  size_t size() const { return size_; }

  // Does the next piece of work. Returns a connection whose Run the caller must call next, or null.
  // Requires size() > 0. May park.
  Connection* Step();
  // Makes the next steps send the replies that are ready (B3).
  void ReplyFirst() { replies_first_ = true; }

  // Tells whether the caller should let the thread's other fibers run, and then call BeginTurn.
  bool IsTurnOver() const { return is_overdue_ && answered_.empty(); }
  void BeginTurn();

 private:
  // A first-in, first-out list of connections, linked through Connection::next_in_batch.
  struct Queue {
    bool empty() const { return first == nullptr; }
    Connection* first = nullptr;
    Connection* last = nullptr;
  };
  using Connections = absl::InlinedVector<Connection*, Dispatcher::kSharedCommandsMax>;

  void Push(Queue& queue, Connection& connection) {
    connection.next_in_batch = nullptr;
    (queue.empty() ? queue.first : queue.last->next_in_batch) = &connection;
    queue.last = &connection;
    ++size_;
  }
  Connection& Pop(Queue& queue);
  Connections PopAll(Queue& queue);

  // Moves the first connections from ready_ to parsed_.
  void Read();
  void RunWave();
  Connection* RunAlone();
  // Queues a connection whose request has run.
  void AwaitReply(Connection& connection);
  // Parks until the AOF and the replicas' sockets have the writes of the unlogged connections.
  void AwaitWrites();
  // Parks until the writes of the uncommitted connections are committed, for a short time.
  void AwaitCommits();
  // Counts connections for the length of the turn.
  void CountServed(size_t count);

  Node& node_;
  ExecutorState& state_;
  RequestGate& gate_;
  // Null before the first wave and during a wave. The wave's fiber then owns the dispatcher, because
  // it may unwind after this object has been destroyed.
  std::unique_ptr<Dispatcher> dispatcher_;
  Queue ready_;
  Queue parsed_;
  Queue unlogged_;
  Queue uncommitted_;
  Queue answered_;
  size_t size_ = 0;
  bool replies_first_ = false;
  bool is_overdue_ = false;
  size_t served_ = 0;                        // connections, in this turn
  Instant turn_ends_at_ = Instant::Never();  // Never until a connection is read
};

}  // namespace norn::net
