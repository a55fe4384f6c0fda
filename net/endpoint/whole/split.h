#pragma once
// Splits a command over several slots into one for each slot, and merges their replies. An item is a key with the args that belong to
// it. The items of one slot stay together and in their order, so they are atomic; the whole is not.
//
// Pure. All require Reach::kSplit and the command's arity.

#include <span>
#include <string_view>
#include <vector>

#include "engine/command/command.h"
#include "net/endpoint/hook.h"

namespace norn::net::endpoint {

// Returns false if the last key lacks some of its args.
bool HasWholeItems(const CommandSpec& spec, std::span<const std::string_view> args);

// Appends a call for each slot. Requires HasWholeItems.
void SplitBySlot(const CommandSpec& spec, std::span<const std::string_view> args,
                 std::vector<Call>* calls);

// Writes the one reply. A write that failed in some slots only gets -UNCOMMITTED, since other errors promise that nothing ran. Requires
// the calls of SplitBySlot, with their replies.
void MergeSplit(const CommandSpec& spec, std::span<const std::string_view> args,
                std::span<const Call> calls, ReplyWriter& reply);

}  // namespace norn::net::endpoint
