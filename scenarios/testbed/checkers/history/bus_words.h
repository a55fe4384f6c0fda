#pragma once
// What nodes tell each other about elections, in words: for pictures and lists of a cluster's life.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "engine/cluster/bus/bus_message.h"

namespace norn::scenarios {

// How a node is called; "" when nobody knows.
using NodeNaming = std::function<std::string(const cluster::NodeId&)>;

struct BusWords {
  std::string_view kind;  // "request", "grant", "denial", "fail", "manual"; "": nothing to show
  std::string text;
};

BusWords WordsOf(const cluster::BusMessage& message, const NodeNaming& name_of);
// False: of a message of that type, as the bus has it, there is nothing to show.
bool IsTelling(uint16_t type);

}  // namespace norn::scenarios
