#include "server/env/bind_names.h"

#include <absl/strings/ascii.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"

namespace norn::server {
namespace {

std::string_view WithoutPort(std::string_view address) {
  return address.substr(0, address.rfind(':'));
}

bool IsHostName(std::string_view host) {
  const auto is_letter = [](unsigned char c) { return absl::ascii_isalpha(c); };
  const auto is_allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_';
  };
  return std::ranges::any_of(host, is_letter) && std::ranges::all_of(host, is_allowed);
}

// Requires: the port is 0.
bool IsOfThisMachine(const SocketAddress& address) {
  CHECK(address.port() == 0);
  const int fd = socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  const bool bound = bind(fd, address.raw(), address.length) == 0;
  close(fd);
  return bound;
}

absl::StatusOr<SocketAddress> BestOf(const ResolvedAddresses& found) {
  if (!found.ok()) return absl::NotFoundError(found.status().message());
  CHECK(!found->empty());
  return std::ranges::min(*found, {}, [](const SocketAddress& address) {
    return std::pair(!IsOfThisMachine(address), address.family() != AF_INET);
  });
}

}  // namespace

void BindNames::Resolve(std::string_view address, const NameResolver::LookUp& look_up) {
  const std::string name(WithoutPort(address));
  if (address.starts_with("unix:") || !IsHostName(name)) return;
  const absl::StatusOr<SocketAddress> known = Parse(name + ":0");
  if (known.ok() && IsOfThisMachine(*known)) return;
  absl::StatusOr<SocketAddress> best = BestOf(look_up(name + ":0"));
  const std::lock_guard lock(mutex_);
  by_name_.insert_or_assign(name, std::move(best));
}

absl::StatusOr<SocketAddress> BindNames::Parse(std::string_view address) {
  const std::string_view host = WithoutPort(address);
  const std::lock_guard lock(mutex_);
  const auto found = by_name_.find(host);
  if (found == by_name_.end()) return ParseSocketAddress(address);
  if (!found->second.ok()) return found->second.status();
  std::string numeric(WithoutPort(found->second->ToString()));
  return ParseSocketAddress(numeric.append(address.substr(host.size())));
}

}  // namespace norn::server
