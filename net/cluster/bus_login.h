#pragma once
// Both sides of the login at the start of a bus link (engine/cluster/bus/login_frame.h). They read no byte past a login.
//
// Runs on a fiber; parks.

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/cluster/bus/login_frame.h"
#include "engine/env/entropy.h"
#include "engine/env/network.h"
#include "net/cluster/bus_settings.h"

namespace norn::net {

// Why a link is refused, as the log and INFO say it.
inline constexpr char kOnlyPeerHasSecret[] =
    "it requires a cluster-secret or a password that this node lacks. Give all nodes the same "
    "cluster-secret, requirepass or primaryauth";
inline constexpr char kPeerIsProtected[] =
    "it is in protected mode. Give all nodes a cluster-secret, a requirepass, or protected-mode no";

// Who is at the other end. A node that has not logged in leaves all but `unread` empty.
struct BusPeer {
  cluster::NodeId id = {};
  std::string secret = {};  // or a password's key; both have proven it
  cluster::Standing standing = cluster::Standing::kAlone;  // of the side that accepts
  std::string unread = {};                                 // the first bytes of its first message
};

struct BusLogin {
  env::Stream& stream;
  env::Entropy& entropy;
  const BusSettings& settings;  // they may change while a call parks
  Instant deadline;
};

// Logs in at the member `expected`, or at any node if that is empty. The result is empty if the peer has neither a secret nor a password.
// Unauthenticated: it is refused, and the message says why. Aborted: the peer ended the link, as one does that knows no such login.
// NotFound: another node is there. DeadlineExceeded. Requires: this node has a secret or a password.
absl::StatusOr<BusPeer> LogInOnBus(const BusLogin& login, const cluster::NodeId& expected);

// The result has only `unread` if the peer begins with a message.
// Unauthenticated: it is refused, and the message says why. Other errors: it left, or was silent.
absl::StatusOr<BusPeer> AcceptBusLogin(const BusLogin& login);

// Reads up to the end of the first full header of a peer that has not logged in, and leaves that header in `unread`. Errors as above.
absl::StatusOr<ClaimedSender> ReadClaimedSender(const BusLogin& login, std::string& unread);

}  // namespace norn::net
