#pragma once
// Reads two things from a command's arguments before it runs: the slot of its keys, and how long it blocks.
//
// Pure; runs anywhere, never parks.

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/key_slot.h"
#include "engine/command/command.h"

namespace norn::net {

// The slots of one command, or of several together.
struct KeySlots {
  // Without slot rules all keys count as slot 0. Requires the command's arity.
  void Add(const CommandSpec& spec, std::span<const std::string_view> args, bool slot_rules);
  void Add(SlotId slot) {
    several |= first && *first != slot;
    if (!first) first = slot;
  }

  std::optional<SlotId> first;
  bool several = false;
};

// Tells whether the command needs a node that has data, even if it names no key.
inline bool NeedsData(const CommandSpec& spec) {
  return spec.placement == Placement::kScript ||
         ((spec.flags & (kWrite | kReadonly)) != 0 && !spec.Has(kAdmin));
}

// The position and unit of a blocking command's timeout argument.
struct TimeoutArg {
  size_t at = 0;
  bool in_seconds = false;  // or else in milliseconds
};
// Returns nullopt if the command does not wait for keys. Requires its arity.
std::optional<TimeoutArg> FindTimeout(const CommandSpec& spec,
                                      std::span<const std::string_view> args);
// Returns what is left of `timeout` after `waited`: at least a millisecond, since 0 means no timeout. Returns 0 and an invalid number
// unchanged.
std::string RestOfTimeout(std::string_view timeout, bool in_seconds, Duration waited);

}  // namespace norn::net
