#pragma once
// Reads two facts from a command's arguments before the command runs: the slot of its keys, and its
// blocking timeout.
//
// These functions have no side effects, run on any thread and never park.

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/key_slot.h"
#include "engine/command/command.h"

namespace norn::net {

// Collects the slots of one command or of several, and records whether the slots differ.
struct KeySlots {
  // Adds the slots of the command's keys. Without `slot_rules`, every key counts as slot 0.
  // Requires that `args` satisfies the command's arity.
  void Add(const CommandSpec& spec, std::span<const std::string_view> args, bool slot_rules);
  void Add(SlotId slot) {
    several |= first && *first != slot;
    if (!first) first = slot;
  }

  std::optional<SlotId> first;
  bool several = false;
};

// Returns true if the command must run on a node that has data, even if it names no key.
inline bool NeedsData(const CommandSpec& spec) {
  return spec.placement == Placement::kScript ||
         ((spec.flags & (kWrite | kReadonly)) != 0 && !spec.Has(kAdmin));
}

// The position and unit of a blocking command's timeout argument.
struct TimeoutArg {
  size_t at = 0;
  bool in_seconds = false;  // false: in milliseconds
};
// Finds the command's timeout argument. Returns nullopt if the command does not wait for keys.
// Requires that `args` satisfies the command's arity.
std::optional<TimeoutArg> FindTimeout(const CommandSpec& spec,
                                      std::span<const std::string_view> args);
// Returns the part of `timeout` that remains after `waited`. The result is at least one
// millisecond, because 0 means no timeout. A timeout of 0 and an invalid number are returned
// unchanged.
std::string RestOfTimeout(std::string_view timeout, bool in_seconds, Duration waited);

}  // namespace norn::net
