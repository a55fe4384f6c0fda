#pragma once
// The address at which a word of `bind` listens, for comparisons with the addresses of connections and nodes.

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/env/host_names.h"
#include "net/wire/address_text.h"

namespace norn::net {

// Returns "IP:PORT", also if `word` is a host name. Never parks.
inline std::string BoundAddress(env::Network& network, std::string_view word, int64_t port) {
  const std::string address = ParseBind(word, port).address;
  env::HostNames* const names = env::HostNames::Of(network);
  return names != nullptr ? names->NumericAddress(address) : address;
}

}  // namespace norn::net
