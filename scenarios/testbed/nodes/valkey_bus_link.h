#pragma once
// Starts the node timeout when Valkey would start it (V4 of server_model.h).
//
// Valkey counts the timeout from a ping without an answer, never from a closed connection. It sends that ping half a timeout after the
// last pong that it knows of, and gossip tells it of the pongs that other nodes got. So it suspects a dead node after almost one and a
// half timeouts. The engine counts from a closed connection too, and knows only its own pongs.
//
// In the model, the engine pings as often as gossip would bring news. When the answers stop, the link repeats the last pong once, so that
// the next ping leaves when Valkey's would. Until then it also hides that the connection has closed, unless the peer listens again.
//
//   last pong         repeated pong      ping that counts                  suspicion
//       |--------------------|---news_every---|----------node timeout----------|
//       |-------------ping_after--------------|
//
// Not modelled: Valkey's random ping, once a second, which can find a silent node earlier. With TLS or a secret, the link changes nothing.

#include <cstddef>
#include <memory>

#include "engine/env/env.h"

namespace norn::scenarios {

struct ValkeyPings {
  Duration ping_after;
  Duration news_every;  // at most ping_after

  static ValkeyPings Of(size_t nodes, Duration ping_after);
};

// Wraps an outgoing connection of the cluster bus. `env` outlives it.
std::unique_ptr<env::Stream> AsValkeyBusLink(std::unique_ptr<env::Stream> stream, env::Env& env,
                                             ValkeyPings pings);

}  // namespace norn::scenarios
