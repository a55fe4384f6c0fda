#include "server/env/real_network.h"

#include <string>

#include "engine/base/check.h"
#include "server/env/event_loop.h"
#include "server/env/socket_address.h"
#include "server/env/socket_stream.h"

namespace norn::server {

absl::StatusOr<std::unique_ptr<env::Listener>> RealNetwork::Listen(
    std::string_view address, const env::ListenOptions& options) {
  CHECK(EventLoop::Current() != nullptr);
  absl::StatusOr<SocketAddress> parsed = bind_names_.Parse(address);
  if (!parsed.ok()) return parsed.status();
  return SharedListener::Listen(listeners_, *EventLoop::Current(), *parsed, options);
}

std::string RealNetwork::NumericAddress(std::string_view address) {
  const absl::StatusOr<SocketAddress> parsed = bind_names_.Parse(address);
  return parsed.ok() ? parsed->ToString() : std::string(address);
}

void RealNetwork::ResolveBindName(std::string_view address) {
  if (EventLoop::Current() == nullptr) return bind_names_.Resolve(address, LookUpName);
  // Other clients wait for a CONFIG SET.
  constexpr Duration kLookupTime = Duration::Seconds(1);
  bind_names_.Resolve(address, [this, kLookupTime](const std::string& name) {
    return names_.Resolve(name, env_.clock().Now() + kLookupTime);
  });
}

std::vector<std::string> RealNetwork::ListeningAddresses() {
  const std::lock_guard lock(listeners_.mutex);
  std::vector<std::string> addresses;
  for (const auto& [address, listener] : listeners_.by_address) addresses.push_back(address);
  return addresses;
}

// All addresses that the system's resolver has for a name, in its order. Parks only for names.
ResolvedAddresses RealNetwork::Resolve(std::string_view address, Instant deadline) {
  absl::StatusOr<SocketAddress> parsed = ParseSocketAddress(address);
  if (parsed.ok()) return std::vector<SocketAddress>{*parsed};
  const size_t colon = address.rfind(':');
  const bool name =
      colon != address.npos && colon > 0 && address.front() != '[' && !address.starts_with("unix:");
  if (!name) return parsed.status();
  return names_.Resolve(std::string(address), deadline);
}

absl::Status RealNetwork::SetSource(std::string_view address) {
  SocketAddress source;
  if (!address.empty()) {
    const bool v6 = address.find(':') != address.npos;
    const std::string host(address);
    const auto parsed = bind_names_.Parse(v6 ? "[" + host + "]:0" : host + ":0");
    if (!parsed.ok()) return parsed.status();
    source = *parsed;
  }
  std::lock_guard lock(source_mutex_);
  source_ = source;
  return absl::OkStatus();
}

SocketAddress RealNetwork::source() {
  std::lock_guard lock(source_mutex_);
  return source_;
}

absl::StatusOr<std::unique_ptr<env::Stream>> RealNetwork::Connect(std::string_view address,
                                                                  Instant deadline) {
  CHECK(EventLoop::Current() != nullptr);
  const ResolvedAddresses addresses = Resolve(address, deadline);
  if (!addresses.ok()) return addresses.status();
  absl::StatusOr<std::unique_ptr<env::Stream>> stream = absl::NotFoundError("no address");
  for (const SocketAddress& at : *addresses) {
    stream = SocketStream::Connect(*EventLoop::Current(), at, source(), deadline);
    if (stream.ok()) break;
  }
  return stream;
}

}  // namespace norn::server
