#pragma once
// What norn needs of the API server's JSON. Pure; any input is survived.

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

// Returns whether `text` can stand as it is in a path, a query or a JSON string: up to 253 letters, digits, '-', '.' and '_', the
// first of which is no '.'.
bool IsApiWord(std::string_view text);

// Returns 3 for the pod "norn-3" of the set "norn". nullopt: it is no pod of that set.
std::optional<uint32_t> OrdinalInSet(std::string_view pod, std::string_view set);

// nullopt: it is no Scale.
std::optional<Scale> ParseScale(std::string_view text);

// Returns the zone of each pod of `set` in an EndpointSliceList, by ordinal; "" where its host has none. nullopt: it is no such list.
std::optional<std::map<uint32_t, std::string>> ParseZones(std::string_view text,
                                                          std::string_view set);

// The same for the name of each pod's host.
std::optional<std::map<uint32_t, std::string>> ParseHosts(std::string_view text,
                                                          std::string_view set);

// Returns the message of a Status, or else the beginning of `body`, as one short line of printable ASCII.
std::string ApiMessage(std::string_view body);

}  // namespace norn::net::elastic
