#pragma once
// Numbers that are unique in a cluster and tell which node made them: the ids of an endpoint's clients, and of search cursors.
//
//     | serial, high: 10 | tag of the node: 21 | serial, low: 32 |
//
// They stay below 2^53, which JavaScript and Lua hold exactly, for the first 2^31 clients of a node. A tag is never 0, so the ids of the
// normal port have none. Two nodes may have the same tag (one pair in two million), so a caller asks each node that has it. Their
// serials then still begin at different numbers.

#include <cstdint>
#include <string_view>

#include "engine/base/hash.h"
#include "engine/base/ids.h"

namespace norn {

inline constexpr int kIdSerialBits = 32;
inline constexpr int kIdTagBits = 21;
inline constexpr uint64_t kIdTagMask = (uint64_t{1} << kIdTagBits) - 1;

// `node` is the node's id in the cluster, as 40 characters.
inline uint64_t TagOfNode(std::string_view node) { return HashBytes(node, 1) % kIdTagMask + 1; }

// Returns 0 for a number that no node has tagged.
constexpr uint64_t TagOfId(uint64_t id) { return id >> kIdSerialBits & kIdTagMask; }

inline uint64_t TaggedId(std::string_view node, uint64_t serial) {
  const uint64_t high = serial >> kIdSerialBits << (kIdSerialBits + kIdTagBits);
  return high | TagOfNode(node) << kIdSerialBits | static_cast<uint32_t>(serial);
}

// Returns the id of a client of the endpoint, given the one that its node has counted.
inline ClientId EndpointClientId(std::string_view node, ClientId counted) {
  const uint64_t first_serial = HashBytes(node, 2) >> (64 - kIdSerialBits + 1);
  return ClientId{TaggedId(node, first_serial + counted.value)};
}

}  // namespace norn
