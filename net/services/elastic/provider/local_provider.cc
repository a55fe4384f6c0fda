#include "net/services/elastic/provider/local_provider.h"

#include <fmt/format.h>

#include "engine/base/status.h"

namespace norn::net::elastic {

// A request that is sent again names the same version, so it takes effect once at most.
absl::StatusOr<Fleet> LocalProvider::Ask(const FleetRequest& request, Instant deadline) {
  absl::StatusOr<Fleet> fleet = absl::FailedPreconditionError("this node has no cluster-secret");
  for (const std::string& secret : secrets_()) {
    fleet = AskWith(secret, request, deadline);
    if (!absl::IsUnauthenticated(fleet.status())) break;
  }
  return fleet;
}

absl::StatusOr<Fleet> LocalProvider::AskWith(const std::string& secret, const FleetRequest& request,
                                             Instant deadline) {
  const auto stream = env_.network().Connect(address_, deadline);
  if (!stream.ok()) {
    return absl::UnavailableError(
        fmt::format("{} is not reachable: {}", address_, MessageOf(stream.status())));
  }
  const auto silent = [&] { return absl::UnavailableError(address_ + " did not answer in time"); };
  const std::optional<std::string> nonce = ReadFleetFrame(**stream, kLoginNonceBytes, deadline);
  if (!nonce || !IsLoginHex(*nonce, kLoginNonceBytes)) {
    if (env_.clock().Now() >= deadline) return silent();
    return absl::UnavailableError(address_ + " does not answer as a provider");
  }
  const std::string own_nonce = NewLoginNonce(env_.entropy());
  const FleetSeal seal{secret, *nonce, own_nonce};
  const std::string sealed = seal.Close(LoginSide::kConnects, EncodeFleetRequest(request));
  if (!WriteFleetFrame(**stream, own_nonce + sealed, deadline)) return silent();
  const auto frame = ReadFleetFrame(**stream, kFleetResponseBytesMax, deadline);
  if (!frame && env_.clock().Now() >= deadline) return silent();
  const auto message = frame ? seal.Open(LoginSide::kAccepts, *frame) : std::nullopt;
  if (!message) {
    return absl::UnauthenticatedError(address_ + " has gone, or has another cluster-secret");
  }
  return DecodeFleetResponse(*message);
}

}  // namespace norn::net::elastic
