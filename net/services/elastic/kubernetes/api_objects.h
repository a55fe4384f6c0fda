#pragma once
// Parses the parts of the API server's JSON that norn needs. Pure; safe for any input.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace norn::net::elastic {

// Of autoscaling/v1.
struct Scale {
  uint32_t replicas = 0;
  std::string version;  // an IsApiWord
};

// Returns whether `text` can be used unescaped in a path, a query or a JSON string: up to 253 letters, digits, '-', '.' and '_', the
// first of which is not '.'.
bool IsApiWord(std::string_view text);

// Returns 3 for the pod "norn-3" of the set "norn". nullopt: it is not a pod of that set.
std::optional<uint32_t> OrdinalInSet(std::string_view pod, std::string_view set);

// Returns nullopt if the text is not a Scale.
std::optional<Scale> ParseScale(std::string_view text);

// Returns the zone of each pod of `set` in an EndpointSliceList, by ordinal; "" where its host has none. nullopt: it is not such a
// list.
std::optional<std::map<uint32_t, std::string>> ParseZones(std::string_view text,
                                                          std::string_view set);

// The same for the name of each pod's host.
std::optional<std::map<uint32_t, std::string>> ParseHosts(std::string_view text,
                                                          std::string_view set);

// Returns the message of a Status, or else the beginning of `body`, as one short line of printable ASCII.
std::string ApiMessage(std::string_view body);

}  // namespace norn::net::elastic
