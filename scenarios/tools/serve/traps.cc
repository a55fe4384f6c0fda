#include "scenarios/tools/serve/traps.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "engine/base/glob.h"
#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/command/table.h"

namespace norn::scenarios {
namespace {

struct TrapAction {
  std::string_view word;
  Trap::Action action;
  bool takes_bytes;
};
constexpr TrapAction kTrapActions[] = {
    {"before", Trap::Action::kBefore, false},         {"after", Trap::Action::kAfter, false},
    {"drop-reply", Trap::Action::kCutReply, false},   {"cut-reply", Trap::Action::kCutReply, true},
    {"cut-request", Trap::Action::kCutRequest, true},
};

const TrapAction* ActionAt(const OrderWords& words, size_t at) {
  if (at >= words.size()) return nullptr;
  const auto* const row = std::ranges::find(kTrapActions, Lower(words[at]), &TrapAction::word);
  return row == std::end(kTrapActions) ? nullptr : row;
}

}  // namespace

bool Trap::Matches(const Request& request) const {
  if (number != 0) return request.number == number;
  const auto matches = [this](const Request::Command& one) {
    const auto named = [this](const std::string& key) { return GlobMatch(keys, key); };
    return (command == "any" || command == one.name || (command == "write" && one.writes)) &&
           (keys.empty() || std::ranges::any_of(one.keys, named));
  };
  if (!waits_for_reply()) return matches(request.commands.back());
  return !request.queued && std::ranges::any_of(request.commands, matches);
}

absl::StatusOr<Trap> ParseTrap(const OrderWords& words) {
  size_t at = ActionAt(words, 1) != nullptr ? 1 : 2;
  const TrapAction* const action = ActionAt(words, at);
  if (action == nullptr) {
    return absl::InvalidArgumentError(
        "on takes a command, perhaps a glob of keys, and before, after, drop-reply, cut-reply N or "
        "cut-request N: on write cart:* drop-reply");
  }
  Trap trap;
  trap.said = fmt::format("on {}", fmt::join(words, " "));
  trap.command = Lower(words[0]);
  if (trap.command != "any" && trap.command != "write" && FindCommand(trap.command) == nullptr) {
    return absl::InvalidArgumentError(
        fmt::format("no such command: {}; name one, or write, or any", words[0]));
  }
  if (at++ == 2) trap.keys = words[1];
  trap.action = action->action;
  if (action->takes_bytes) {
    const std::optional<uint64_t> bytes =
        at < words.size() ? ParseUint64(words[at++]) : std::nullopt;
    if (!bytes)
      return absl::InvalidArgumentError(fmt::format("after how many bytes? {} 10", action->word));
    trap.bytes = *bytes;
  }
  trap.orders.emplace_back();
  for (; at < words.size(); ++at) {
    if (WordIs(words[at], "then")) {
      trap.orders.emplace_back();
    } else {
      trap.orders.back().push_back(words[at]);
    }
  }
  std::erase(trap.orders, OrderWords());
  if (trap.orders.empty() && !trap.cuts()) {
    return absl::InvalidArgumentError(
        fmt::format("what is to happen? on exec {} failover this", action->word));
  }
  return trap;
}

}  // namespace norn::scenarios
