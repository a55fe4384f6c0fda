#pragma once
// Both sides of the login at the start of a bus link (engine/cluster/bus/login_frame.h). They read no byte past it.
//
// Runs on a fiber; parks.

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/cluster/bus/login_frame.h"
#include "engine/env/entropy.h"
#include "engine/env/network.h"
#include "engine/session/peer_proof.h"

namespace norn::net {

// Why a link is refused, as the log and INFO say it.
inline constexpr std::string_view kOnlyPeerHasSecret =
    "it requires a cluster-secret, and this node has none";

// Who is at the other end. A node without a secret leaves all but `unread` empty.
struct BusPeer {
  cluster::NodeId id = {};
  std::string secret = {};                                 // that both have proven
  cluster::Standing standing = cluster::Standing::kAlone;  // of the side that accepts
  std::string unread = {};                                 // the first bytes of its first message
};

struct BusLogin {
  env::Stream& stream;
  env::Entropy& entropy;
  NodeKeys keys;  // with at least one secret
  Instant deadline;
};

// Logs in at the node `expected`, or at any node if that is empty.
// Unauthenticated: it is refused, and the message says why. Aborted: the peer ended the link, as one does that knows no login.
// NotFound: another node is there. DeadlineExceeded.
absl::StatusOr<BusPeer> LogInOnBus(const BusLogin& login, const cluster::NodeId& expected);

// Unauthenticated: it is refused, and the message says why. Other errors: it left, or was silent.
absl::StatusOr<BusPeer> AcceptBusLogin(const BusLogin& login, cluster::Standing own);

}  // namespace norn::net
