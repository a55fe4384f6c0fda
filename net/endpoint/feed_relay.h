#pragma once
// FeedRelay: connects a standby that has sent PSYNC to this endpoint with the shard's primary. The relay repeats the standby's REPLCONF
// options and its PSYNC on a connection of its own, and then copies bytes both ways. It buffers one piece in each direction, so a slow
// standby is felt only by the primary's feed.
//
//   Y1  The connection to the primary has a node's rights. So it gets no byte of the standby until the primary has admitted the feed,
//       after which the primary reads only acknowledgements.
//   Y2  The relay ends after a refusal, when the shard has another primary, and when this node stops.
//
// Runs on the executor of the standby's connection, with a second fiber.

#include <span>
#include <string_view>

#include "engine/command/command.h"
#include "engine/env/network.h"
#include "engine/session/session.h"
#include "net/endpoint/hub.h"

namespace norn::net::endpoint {

// Tells whether the command prepares a relay, and so runs at the endpoint's own node.
bool PreparesRelay(const CommandSpec& spec, std::span<const std::string_view> args);

// ClientExtension::RelayFeed. Requires that the session has asked for the stream.
bool RelayFeed(Hub& hub, Session& session, env::Stream& standby);

}  // namespace norn::net::endpoint
