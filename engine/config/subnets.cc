#include "engine/config/subnets.h"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>
#include <string>

#include "absl/strings/str_split.h"

namespace norn::config {
namespace {

constexpr uint32_t kAddressBits = 128;
constexpr uint32_t kIpv4Bits = 32;
constexpr size_t kIpv4At = 12;

std::optional<uint32_t> ParsePrefixBits(std::string_view text) {
  uint32_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

bool ParseAddress(int family, std::string_view text, uint8_t* to) {
  return text.find('\0') == text.npos && ::inet_pton(family, std::string(text).c_str(), to) == 1;
}

std::optional<Subnet> ParseSubnet(std::string_view text) {
  const size_t slash = text.find('/');
  const std::optional<IpAddress> ipv4 = ParseIpv4(text.substr(0, slash));
  const std::optional<IpAddress> base = ipv4 ? ipv4 : ParseIpv6(text.substr(0, slash));
  const uint32_t bits_max = ipv4 ? kIpv4Bits : kAddressBits;
  const std::optional<uint32_t> bits =
      slash == std::string_view::npos ? bits_max : ParsePrefixBits(text.substr(slash + 1));
  if (!base || !bits || *bits > bits_max) return std::nullopt;
  return Subnet{*base, kAddressBits - bits_max + *bits};
}

}  // namespace

std::optional<IpAddress> ParseIpv4(std::string_view text) {
  IpAddress address = {};
  address[kIpv4At - 2] = address[kIpv4At - 1] = 0xff;
  return ParseAddress(AF_INET, text, &address[kIpv4At]) ? std::optional(address) : std::nullopt;
}

std::optional<IpAddress> ParseIpv6(std::string_view text) {
  IpAddress address = {};
  return ParseAddress(AF_INET6, text, address.data()) ? std::optional(address) : std::nullopt;
}

bool Subnet::Contains(const IpAddress& address) const {
  for (uint32_t bit = 0; bit < prefix_bits; ++bit) {
    if (((base[bit / 8] ^ address[bit / 8]) & (0x80 >> bit % 8)) != 0) return false;
  }
  return true;
}

std::optional<std::vector<Subnet>> ParseSubnets(std::string_view list) {
  const std::vector<std::string> entries =
      absl::StrSplit(std::string(list), absl::ByAnyChar(" ,"), absl::SkipEmpty());
  std::vector<Subnet> subnets;
  for (const std::string& entry : entries) {
    const std::optional<Subnet> subnet = ParseSubnet(entry);
    if (!subnet) return std::nullopt;
    subnets.push_back(*subnet);
  }
  return subnets;
}

bool IsPeerInSubnets(std::string_view peer, std::string_view list) {
  const std::optional<IpAddress> address =
      peer.starts_with('[') ? ParseIpv6(peer.substr(1, peer.find_first_of("%]") - 1))
                            : ParseIpv4(peer.substr(0, peer.rfind(':')));
  const std::optional<std::vector<Subnet>> subnets = ParseSubnets(list);
  return address && subnets && std::ranges::any_of(*subnets, [&](const Subnet& subnet) {
           return subnet.Contains(*address);
         });
}

}  // namespace norn::config
