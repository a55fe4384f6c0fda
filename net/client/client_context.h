#pragma once
// What the parts of one connection (connection.h) share: who the client is, where it is served, and whether it is being closed.
//
// Belongs to the executor of `state`.

#include <cstdint>
#include <memory>
#include <string>

#include "engine/env/env.h"
#include "engine/node/node.h"
#include "engine/session/client_registry.h"
#include "net/wire/work_area.h"

namespace norn::net {

// A client that holds less is not delayed, and is closed only as the largest holder.
inline constexpr uint64_t kSmallClientBytes = uint64_t{32} * 1024;

struct ClientContext {
  // Begins the session as the default user. The connection must then set session.handle.
  ClientContext(Node& own_node, ExecutorState& first_state, std::unique_ptr<env::Stream> accepted,
                ClientId id);

  Instant Now() const { return state->env.clock().Now(); }
  // In seconds; 0: none.
  int64_t IdleTimeout() const;
  // Sets session.local_address. Most connections end before it is needed.
  void FillLocalAddress();
  // Returns the client's line of CLIENT LIST, for the log.
  std::string Describe() const;

  Node& node;
  ExecutorState* state;  // changes when the connection moves
  const std::unique_ptr<env::Stream> stream;
  Session session;
  std::unique_ptr<ClientExtension> extension;  // only for a client of the endpoint
  WorkArea* area = nullptr;                    // while commands are read and run
  bool closing = false;                        // nothing more is read or sent
};

}  // namespace norn::net
