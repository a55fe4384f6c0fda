#include "server/env/name_resolver.h"

#include <netdb.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <new>
#include <system_error>
#include <thread>

#include "engine/base/check.h"
#include "engine/base/number.h"

namespace norn::server {
namespace {

constexpr size_t kLookupsMax = 64;
// A thread that may outlive the executors cannot wake a fiber, so the fiber polls.
constexpr Duration kLookupPollMin = Duration::Micros(200);
constexpr Duration kLookupPollMax = Duration::Millis(20);

}  // namespace

ResolvedAddresses LookUpName(const std::string& address) {
  const size_t colon = address.rfind(':');
  CHECK(colon != std::string::npos);
  const std::string host = address.substr(0, colon);
  // getaddrinfo would take a larger number modulo 65536.
  if (ParseUint64(address.substr(colon + 1)).value_or(0) > UINT16_MAX)
    return absl::InvalidArgumentError("the address has no valid port");
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), address.c_str() + colon + 1, &hints, &found)) {
    return absl::NotFoundError("cannot resolve '" + host + "': " + gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> list(found, freeaddrinfo);
  std::vector<SocketAddress> all;
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) {
    std::memcpy(&all.emplace_back().storage, at->ai_addr, at->ai_addrlen);
    all.back().length = at->ai_addrlen;
  }
  return all;
}

struct NameResolver::Lookup {
  ResolvedAddresses result = absl::NotFoundError("cannot resolve a name: out of memory");
  std::atomic<bool> done{false};  // publishes the result
};

ResolvedAddresses NameResolver::Resolve(const std::string& address, Instant deadline) {
  std::shared_ptr<Lookup> lookup;
  for (Duration pause = kLookupPollMin;; pause = std::min(pause + pause, kLookupPollMax)) {
    if (lookup == nullptr) lookup = Join(address);
    if (lookup != nullptr && lookup->done) return lookup->result;
    const Instant now = env_.clock().Now();
    if (now >= deadline) {
      return absl::DeadlineExceededError("cannot resolve '" + address + "' in time");
    }
    env_.executor().Park(std::min(now + pause, deadline));
  }
}

std::shared_ptr<NameResolver::Lookup> NameResolver::Join(const std::string& address) {
  const std::lock_guard lock(mutex_);
  std::erase_if(lookups_, [](const auto& entry) { return entry.second->done.load(); });
  if (const auto found = lookups_.find(address); found != lookups_.end()) return found->second;
  if (lookups_.size() == kLookupsMax) return nullptr;
  const auto lookup = std::make_shared<Lookup>();
  try {
    std::thread([lookup, address, look_up = look_up_] {
      try {
        lookup->result = look_up(address);
      } catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): the result says so
      }
      lookup->done = true;
    }).detach();
  } catch (const std::system_error&) {
    return nullptr;
  }
  return lookups_[address] = lookup;
}

}  // namespace norn::server
