#pragma once
// RequestBatch: orders the work for the connections of one thread that have asked for a fiber.
//
// Short requests of several clients are served in phases, so that the code of each phase stays in
// the processor's caches and the cache misses of the keys overlap:
//
//   ready -- read, parse --> parsed -- prefetch, run --> answered -- send the reply
//     |                                     |               ^
//     |                                     +--> unlogged --+  one wait for the AOF and replicas
//     +--> any other connection is served by itself
//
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
#include <deque>
#include <vector>

#include "engine/exec/run/key_prefetcher.h"
#include "engine/node/node.h"
#include "net/client/connection.h"

namespace norn::net {

class RequestBatch {
 public:
  // The arguments must outlive this object.
  RequestBatch(Node& node, ExecutorState& state, RequestGate& gate)
      : node_(node), state_(state), gate_(gate), keys_(state) {}

  // Adds a connection that has no fiber and has asked for one. Never parks.
  void Add(Connection& connection) { ready_.push_back(&connection); }
  // Returns the number of connections that wait for a step.
  size_t size() const {
    return ready_.size() + parsed_.size() + answered_.size() + unlogged_.size();
  }

  // Does the next piece of work. Returns a connection whose Run the caller must call next, or null.
  // Requires size() > 0. May park.
  Connection* Step();
  // Makes the next steps send the replies that are ready (B3).
  void ReplyFirst() { replies_first_ = true; }

  // Tells whether the caller should let the thread's other fibers run, and then call BeginTurn.
  bool IsTurnOver() const { return is_overdue_ && answered_.empty(); }
  void BeginTurn();

 private:
  bool MayRead();
  Connection* Read();
  Connection* RunNext();
  // Parks until the AOF and the replicas' sockets have the writes of the unlogged connections.
  void AwaitWrites();
  // Counts a connection for the length of the turn.
  void CountServed();

  Node& node_;
  ExecutorState& state_;
  RequestGate& gate_;
  KeyPrefetcher keys_;
  std::deque<Connection*> ready_;
  std::deque<Connection*> parsed_;
  std::deque<Connection*> answered_;
  std::vector<Connection*> unlogged_;
  bool is_filling_ = false;  // none of parsed_'s batch has run yet
  bool replies_first_ = false;
  bool is_overdue_ = false;
  size_t served_ = 0;                        // connections, in this turn
  Instant turn_ends_at_ = Instant::Never();  // Never until several connections wait
};

}  // namespace norn::net
