#pragma once
// How a reply of an endpoint is compared with that of a single server. Pure.

#include <cstdint>
#include <span>
#include <string>

#include "net/wire/reply_parser.h"

namespace norn::scenarios::workloads {

enum class RequestOutcome : uint8_t {
  kAnswered,  // as one server would, perhaps with an error about the command or its data
  kNotRun,    // the cluster refused it, and says that it had no effect
  kUnknown,
};

// `replies` are those of one command, or of one transaction from MULTI to its end.
RequestOutcome OutcomeOfRequest(std::span<const net::Reply> replies);

// Returns a text that is equal for equal replies, types included. `unordered`: the order of the scalars does not count.
std::string ComparableText(const net::Reply& reply, bool unordered);

}  // namespace norn::scenarios::workloads
