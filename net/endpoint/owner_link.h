#pragma once
// The owner's end of an endpoint's link. Each of its streams becomes an env::Stream, so that an ordinary connection serves it: blocking,
// transactions, held replies, limits and closing work as for any client, and concern that stream alone.

#include <functional>
#include <memory>
#include <string_view>

#include "engine/env/network.h"
#include "net/endpoint/frames.h"
#include "net/endpoint/hub.h"

namespace norn::net::endpoint {

// Has a connection serve the stream, as the client `id`. Must not park.
using StreamAdmitter = std::function<void(std::unique_ptr<env::Stream> stream, ClientId id)>;

// Serves `connection` until it ends, or `link` is no longer the session of a node (PeerOf). `first`: bytes that were read behind the
// login. Runs on the hub's executor; parks.
void ServeOwnerLink(Hub& hub, env::Stream& connection, const Session& link, std::string_view first,
                    const StreamAdmitter& admit);

}  // namespace norn::net::endpoint
