#include "engine/config/subnets.h"

#include <algorithm>
#include <charconv>

#include "absl/strings/str_split.h"

namespace norn::config {
namespace {

constexpr uint32_t kAddressBits = 128;
constexpr uint32_t kIpv4Bits = 32;
constexpr size_t kIpv4At = 12;

std::optional<uint32_t> ParseDigits(std::string_view text, int base, size_t digits_max) {
  uint32_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return text.size() <= digits_max ? std::optional(value) : std::nullopt;
}

// Returns the bytes of 16-bit groups with colons between them.
std::optional<std::vector<uint8_t>> ParseGroups(std::string_view text, bool ipv4_may_end) {
  std::vector<uint8_t> bytes;
  while (!text.empty()) {
    if (const auto ipv4 = ipv4_may_end ? ParseIpv4(text) : std::nullopt) {
      bytes.insert(bytes.end(), ipv4->begin() + kIpv4At, ipv4->end());
      break;
    }
    const size_t colon = std::min(text.find(':'), text.size());
    const std::optional<uint32_t> group = ParseDigits(text.substr(0, colon), 16, 4);
    if (!group || colon + 1 == text.size()) return std::nullopt;
    bytes.insert(bytes.end(), {static_cast<uint8_t>(*group >> 8), static_cast<uint8_t>(*group)});
    text.remove_prefix(std::min(colon + 1, text.size()));
  }
  return bytes;
}

std::optional<Subnet> ParseSubnet(std::string_view text) {
  const size_t slash = text.find('/');
  const std::optional<IpAddress> ipv4 = ParseIpv4(text.substr(0, slash));
  const std::optional<IpAddress> base = ipv4 ? ipv4 : ParseIpv6(text.substr(0, slash));
  const uint32_t bits_max = ipv4 ? kIpv4Bits : kAddressBits;
  const std::optional<uint32_t> bits =
      slash == std::string_view::npos ? bits_max : ParseDigits(text.substr(slash + 1), 10, 3);
  if (!base || !bits || *bits > bits_max) return std::nullopt;
  return Subnet{*base, kAddressBits - bits_max + *bits};
}

}  // namespace

std::optional<IpAddress> ParseIpv4(std::string_view text) {
  IpAddress address = {};
  address[kIpv4At - 2] = address[kIpv4At - 1] = 0xff;
  for (size_t at = kIpv4At; at < address.size(); ++at) {
    const size_t end = at + 1 == address.size() ? text.size() : text.find('.');
    if (end == std::string_view::npos) return std::nullopt;
    const std::optional<uint32_t> octet = ParseDigits(text.substr(0, end), 10, 3);
    if (!octet || *octet > 0xff || (end > 1 && text[0] == '0')) return std::nullopt;
    address[at] = static_cast<uint8_t>(*octet);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return address;
}

std::optional<IpAddress> ParseIpv6(std::string_view text) {
  const size_t gap = text.find("::");
  const bool has_gap = gap != std::string_view::npos;
  const auto head = ParseGroups(text.substr(0, gap), /*ipv4_may_end=*/!has_gap);
  const auto tail = ParseGroups(has_gap ? text.substr(gap + 2) : "", /*ipv4_may_end=*/true);
  if (!head || !tail) return std::nullopt;
  IpAddress address = {};
  const size_t bytes = head->size() + tail->size();
  if (has_gap ? bytes >= address.size() : bytes != address.size()) return std::nullopt;
  std::ranges::copy(*head, address.begin());
  std::ranges::copy_backward(*tail, address.end());
  return address;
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
