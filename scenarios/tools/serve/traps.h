#pragma once
// Faults that wait for a command, and fire once: `on write cart:* drop-reply then kill this`.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/time.h"
#include "scenarios/tools/serve/requests.h"

namespace norn::scenarios {

struct OrderAnswer {
  bool ok = true;
  std::string text = "OK";
};

// Asked between steps until it has one.
using OrderPending = std::function<std::optional<OrderAnswer>()>;
using OrderWords = std::vector<std::string>;

struct Trap {
  enum class Action : uint8_t {
    kBefore,      // the orders are carried out, then the command goes on
    kCutRequest,  // the node gets the first bytes of the command
    kAfter,       // the command runs; its reply waits for the orders
    kCutReply,    // ... and the client gets only its first bytes
  };

  std::string said;     // for people
  std::string command;  // a name in lower case, "write" or "any"
  std::string keys;     // a glob; "": any, or none
  uint64_t number = 0;  // not 0: it waits for that Request::number instead
  Action action = Action::kBefore;
  size_t bytes = 0;  // that pass before the connection is closed
  std::vector<OrderWords> orders;
  // Done before the orders. It gets the node that `this` names, and must begin only when it is polled.
  std::function<OrderPending(size_t node)> work;
  Duration reply_delay;  // with kBefore: the reply is so late, unless the client gives up

  bool waits_for_reply() const { return action >= Action::kAfter; }
  bool cuts() const { return action == Action::kCutRequest || action == Action::kCutReply; }
  // A trap that waits for the reply takes a transaction for each of its commands.
  bool Matches(const Request& request) const;
};

// From the words after `on`. InvalidArgument: what to write.
absl::StatusOr<Trap> ParseTrap(const OrderWords& words);

}  // namespace norn::scenarios
