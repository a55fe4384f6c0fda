#pragma once
// What a command of an endpoint's client would change in a State, and what it replies if the change succeeds. Nothing is applied.
// Commands about scripts and libraries go through their usual handlers, so their arguments and errors are the same.
//
// Runs on executor 0; never parks.

#include <set>
#include <span>
#include <string>
#include <string_view>

#include "engine/command/command.h"
#include "engine/node/node.h"
#include "engine/shared_config/state.h"

namespace norn::net {

struct SharedCommand {
  bool is_about(std::string_view parent) const { return spec.parent->name == parent; }

  const CommandSpec& spec;
  std::span<const std::string_view> args;
  ClientId client;
};

struct Draft {
  bool failed() const { return reply.starts_with('-'); }

  shared_config::Change change = {};  // unused if the command has failed
  std::string reply = {};             // the same in RESP2 and RESP3
};

// `libraries`: the names of those that any primary has, also from its normal port. Requires: Spreads(command.spec).
Draft DraftOf(const SharedCommand& command, Node& node, const shared_config::State& state,
              const std::set<std::string>& libraries);

// Returns the RESP reply for an error text.
std::string ErrorReplyOf(std::string_view text);

}  // namespace norn::net
