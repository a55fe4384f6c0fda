#pragma once
// Why a request to another node failed, as a value that travels in the absl::Status. Callers decide by it, and never by the message.

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"

namespace norn::net {

enum class PeerError : uint8_t {
  kUnreachable,    // no connection, no reply in time, or a reply that cannot be decoded
  kBusy,           // it is loading, runs a long script, or has too many clients
  kUnknownSender,  // it does not know this node yet
  kTooOld,         // its release lacks the command or the kind of link
  kDenied,         // it refuses the login, or the user lacks the right
  kRefused,        // any other error reply
};

// Returns `status`, which is not Ok, with that cause.
absl::Status WithPeerError(absl::Status status, PeerError error);
// Returns kUnreachable for a status without a cause. Requires that it is not Ok.
PeerError PeerErrorOf(const absl::Status& status);

// Returns the cause that an error reply stands for.
PeerError PeerErrorOfReply(std::string_view error);
// Returns an error reply as Unavailable with its cause. The message continues a sentence that begins with the node.
absl::Status RefusalOfPeer(std::string_view error);

}  // namespace norn::net
