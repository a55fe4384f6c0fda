#pragma once
// Checks a client's rights at owners that do not run its command as its user, with ACL DRYRUN.
//
// Parks. The message of an error is the client's reply.

#include "absl/status/status.h"
#include "net/endpoint/hook.h"

namespace norn::net::endpoint {

// Before a change of all nodes. A primary that does not answer within two seconds, or has no users of this cluster (Valkey, Redis),
// refuses nothing.
absl::Status CheckRightsAtPrimaries(Request& request);

}  // namespace norn::net::endpoint
