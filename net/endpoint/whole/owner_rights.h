#pragma once
// Checks a client's rights at owners that do not run its command as its user, with ACL DRYRUN.
//
// Both functions park. The message of an error is the client's reply.

#include "absl/status/status.h"
#include "net/endpoint/hook.h"

namespace norn::net::endpoint {

// Before the answer of `owner` to SLOTS._READ is used. Only a node of 0.4.0 is asked: later ones check the user themselves.
absl::Status CheckRightsOfPart(Request& request, const NodeId& owner, Instant deadline);

// Before a change of all nodes. A primary that does not answer within two seconds, or has no users of this cluster (Valkey, and norn
// before 0.4.0), refuses nothing.
absl::Status CheckRightsAtPrimaries(Request& request);

}  // namespace norn::net::endpoint
