#pragma once
// IP addresses, and lists of CIDR ranges such as "10.0.0.0/8, ::1".

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace norn::config {

// In network order. An IPv4 address is mapped into IPv6 (::ffff:a.b.c.d).
using IpAddress = std::array<uint8_t, 16>;

std::optional<IpAddress> ParseIpv4(std::string_view text);
std::optional<IpAddress> ParseIpv6(std::string_view text);

struct Subnet {
  bool Contains(const IpAddress& address) const;

  IpAddress base = {};
  uint32_t prefix_bits = 0;  // of the 128
};

// Entries are separated by spaces or commas. nullopt: one is neither an address nor a range.
std::optional<std::vector<Subnet>> ParseSubnets(std::string_view list);

// `peer` is "10.0.0.1:6379" or "[::1]:6379"; anything else is in no subnet.
bool IsPeerInSubnets(std::string_view peer, std::string_view list);

}  // namespace norn::config
