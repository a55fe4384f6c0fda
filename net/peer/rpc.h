#pragma once
// Requests from a service to the same service on other nodes. A request is a command whose last arguments are an encoded message, and
// its reply is another. It may run twice (peer_pool.h).
//
// Runs on a fiber of any executor; parks.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "net/peer/peer_error.h"
#include "net/peer/peer_pool.h"

namespace norn::net {

template <typename Response>
struct RpcMethod {
  std::string_view command;  // with its subcommands, separated by spaces
  std::optional<Response> (*decode)(std::string_view bytes);
  size_t arg_bytes_max = SIZE_MAX;  // a longer request is sent as several arguments
};

// Returns the undecoded response.
absl::StatusOr<std::string> CallPeerRaw(PeerPool& pool, const std::string& node,
                                        std::string_view command, size_t arg_bytes_max,
                                        std::string_view request, Instant deadline);

// Asks another node. PeerErrorOf tells why that failed; the message continues a sentence that begins with the node.
template <typename Response>
absl::StatusOr<Response> CallPeer(PeerPool& pool, const std::string& node,
                                  const RpcMethod<Response>& method, std::string_view request,
                                  Instant deadline) {
  const absl::StatusOr<std::string> bytes =
      CallPeerRaw(pool, node, method.command, method.arg_bytes_max, request, deadline);
  if (!bytes.ok()) return bytes.status();
  std::optional<Response> response = method.decode(*bytes);
  if (!response) return absl::UnavailableError("sent a malformed reply");
  return *std::move(response);
}

// Runs ask(0) to ask(count - 1) on at most `fibers_max` fibers, and returns when all are done.
void AskAll(env::Executor& executor, size_t count, std::function<void(size_t)> ask,
            size_t fibers_max = SIZE_MAX);

}  // namespace norn::net
