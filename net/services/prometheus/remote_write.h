#pragma once
// Stores a WriteRequest, as batches of TS._PUT. In a cluster, a write that the node redirects has passed the user's rules, and is
// forwarded.

#include <string_view>

#include "net/services/prometheus/call.h"
#include "net/services/prometheus/local_client.h"
#include "net/services/prometheus/write_forwarder.h"

namespace norn::net {

// Stores all that it can, and then throws HttpError if any part has failed. Stores nothing of a malformed request. `write_forwarder` is
// null outside a cluster. Parks.
void StoreWriteRequest(std::string_view message, HttpCall& call, LocalClient& client,
                       WriteForwarder* forwarder);

}  // namespace norn::net
