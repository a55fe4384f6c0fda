#include "net/peer/peer_error.h"

#include <fmt/format.h>

#include <optional>
#include <string>

#include "absl/strings/cord.h"
#include "engine/base/check.h"

namespace norn::net {
namespace {

constexpr char kPeerErrorKey[] = "norn.PeerError";

}  // namespace

absl::Status WithPeerError(absl::Status status, PeerError error) {
  CHECK(!status.ok());
  const char code = static_cast<char>(error);
  status.SetPayload(kPeerErrorKey, absl::Cord(absl::string_view(&code, 1)));
  return status;
}

PeerError PeerErrorOf(const absl::Status& status) {
  CHECK(!status.ok());
  const auto payload = status.GetPayload(kPeerErrorKey);
  return payload ? static_cast<PeerError>((*payload)[0]) : PeerError::kUnreachable;
}

// The two texts behind ERR are those of every release of norn, Valkey and Redis, which have no code for them.
PeerError PeerErrorOfReply(std::string_view error) {
  const std::string_view code = error.substr(0, error.find(' '));
  if (code == "NOAUTH" || code == "NOPERM" || code == "WRONGPASS") return PeerError::kDenied;
  if (code == "TRYAGAIN") return PeerError::kUnknownSender;
  if (code == "LOADING" || code == "BUSY" || error.starts_with("ERR max number"))
    return PeerError::kBusy;
  return error.starts_with("ERR unknown") ? PeerError::kTooOld : PeerError::kRefused;
}

absl::Status RefusalOfPeer(std::string_view error) {
  const PeerError cause = PeerErrorOfReply(error);
  const std::string message =
      fmt::format("replied {}{}", error.substr(0, error.find(", with")),
                  cause == PeerError::kDenied ? " (primaryuser, primaryauth)" : "");
  return WithPeerError(absl::UnavailableError(message), cause);
}

}  // namespace norn::net
