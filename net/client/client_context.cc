#include "net/client/client_context.h"

#include <string_view>
#include <utility>

#include "engine/families/connection/authentication.h"
#include "engine/families/connection/client_filter.h"

namespace norn::net {
namespace {

constexpr std::string_view kUnixPrefix = "unix:";

// Returns an address in the form that clients are shown. A Unix socket appears as its path and port
// 0.
std::string ShownAddress(std::string_view address) {
  if (!address.starts_with(kUnixPrefix)) return std::string(address);
  return std::string(address.substr(kUnixPrefix.size())) + ":0";
}

}  // namespace

ClientContext::ClientContext(Node& own_node, ExecutorState& first_state,
                             std::unique_ptr<env::Stream> accepted, ClientId id)
    : node(own_node), state(&first_state), stream(std::move(accepted)) {
  session.id = id;
  session.executor = state->index;
  const std::string peer_address = stream->PeerAddress();
  session.peer_address = ShownAddress(peer_address);
  session.file_descriptor = stream->Number();
  session.unix_socket = peer_address.starts_with(kUnixPrefix);
  session.created = session.last_interaction = Now();
  BeginAsDefault(session, *state->users);
}

// A forwarded session has no timeout here, because the endpoint applies the timeout to the real
// client.
int64_t ClientContext::IdleTimeout() const {
  const int64_t timeout_s = state->options().timeout;
  return timeout_s == 0 || session.client_class != ClientClass::kNormal ||
                 session.endpoint.forwarded
             ? 0
             : timeout_s;
}

void ClientContext::FillLocalAddress() {
  if (session.local_address.empty()) session.local_address = ShownAddress(stream->LocalAddress());
}

std::string ClientContext::Describe() const {
  session.handle->RefreshSizes();
  return ClientLogLine(node.clients().Describe(*session.handle), state->options());
}

}  // namespace norn::net
