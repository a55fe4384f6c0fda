#pragma once
// ClientContext: the state that the parts of one connection (connection.h) share. The context says
// who the client is, which thread serves it, and whether it is being closed.
//
// Used only on the thread of `state`.

#include <cstdint>
#include <memory>
#include <string>

#include "engine/env/env.h"
#include "engine/node/node.h"
#include "engine/session/client_registry.h"
#include "net/wire/work_area.h"

namespace norn::net {

// A client whose buffers are smaller than this is never delayed for memory, and is closed for
// memory only if it is the largest holder.
inline constexpr uint64_t kSmallClientBytes = uint64_t{32} * 1024;

// A request or reply of at most this length may be served in a batch with those of other clients.
inline constexpr size_t kBatchedBytesMax = 4096;

// Tells whether the memory budget leaves room to keep work areas that no connection uses.
inline bool KeepsWorkAreas(const ExecutorState& state) {
  return state.budget.free_bytes > state.budget.budget_bytes / 4;
}

struct ClientContext {
  // Begins the session as the default user. The caller must then set session.handle.
  ClientContext(Node& own_node, ExecutorState& first_state, std::unique_ptr<env::Stream> accepted,
                ClientId id);

  Instant Now() const { return state->env.clock().Now(); }
  // Returns the idle time in seconds after which the client is closed, or 0 for no limit.
  int64_t IdleTimeout() const;
  // Sets session.local_address. The address is looked up on demand, because most connections never
  // need it.
  void FillLocalAddress();
  // Returns the client's line of CLIENT LIST, for the log.
  std::string Describe() const;

  Node& node;
  ExecutorState* state;  // changes when the connection moves
  const std::unique_ptr<env::Stream> stream;
  Session session;
  std::unique_ptr<ClientExtension> extension;  // null unless it is a client of the endpoint
  std::unique_ptr<WorkArea> area;              // set only while commands are read and run
  bool closing = false;                        // if set, nothing more is read or sent
};

}  // namespace norn::net
